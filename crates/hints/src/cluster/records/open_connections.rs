//! Guesses from a port whether its connections stay open. Hints can't move those.
//!
//! The first of these rules that applies decides:
//!
//! 1. A port that is not TCP does not count.
//! 2. istiod's port 15012 has gRPC, although its name and its `appProtocol` say HTTPS.
//! 3. `appProtocol` shows a side job, a protocol with lasting connections, or HTTP/1.1: `grpc-web`, `kubernetes.io/h2c`, `http`.
//! 4. The name shows one of these: `redis-metrics`, `tcp-postgresql`, `http-alt`. `kafka-connect` names no protocol.
//!    Nor does the bare name `http`, which `helm create` gives to a port of any protocol.
//! 5. The number is that of a lasting protocol. Numbers that other programs often use too, such as 9000, are not listed.
//!
//! One such port is enough for a Service, even beside an HTTP port, because all its ports share the hints.

/// The words of ports that carry little traffic, or that offer the same API over HTTP/1.1.
#[rustfmt::skip]
const SIDE_JOBS: [&str; 12] = [
    "metrics", "exporter", "prometheus", "monitoring", "health", "healthz", "admin", "debug", "ui", "web", "gateway", "rest",
];

#[rustfmt::skip]
const PROTOCOLS: [&str; 30] = [
    "grpc", "grpcs", "h2", "h2c", "http2", "xds", "ws", "wss", "websocket", "postgres", "postgresql", "pgbouncer", "mysql",
    "mariadb", "mssql", "mongo", "mongodb", "redis", "valkey", "memcache", "memcached", "cassandra", "cql", "amqp",
    "amqps", "mqtt", "mqtts", "nats", "zookeeper", "etcd",
];

/// The inputs of Logstash and Fluentd. Only a whole name counts, because `forward-auth` is HTTP.
#[rustfmt::skip]
const LOG_SHIPPERS: [&str; 7] = [
    "beats", "filebeat", "lumberjack", "forward", "forwarder", "fluent-forward", "fluentforward",
];

pub(super) const HTTP: [&str; 2] = ["http", "https"];

const GRPC: [&str; 2] = ["grpc", "grpcs"];

/// The [`PROTOCOLS`] that carry gRPC.
const HTTP_2: [&str; 3] = ["h2", "h2c", "http2"];

/// Beside `kafka`, these words name another program than a broker, or another port of one.
const NO_BROKER: [&str; 6] = ["http", "https", "connect", "bridge", "registry", "jmx"];

const ISTIOD_WITH_TLS: i64 = 15012;

const KAFKA_PORT: i64 = 9092;

const NUMBERS: [i64; 22] = [
    1433,  // SQL Server
    1521,  // Oracle
    1883,  // MQTT
    2181,  // ZooKeeper
    2379,  // etcd
    3306,  // MySQL
    4222,  // NATS
    4317,  // OTLP over gRPC
    5044,  // Logstash
    5432,  // PostgreSQL
    5671,  // AMQP with TLS
    5672,  // AMQP
    6379,  // Redis
    6432,  // PgBouncer
    8883,  // MQTT with TLS
    9042,  // Cassandra
    11211, // memcached
    15010, // istiod
    24224, // Fluentd
    26257, // CockroachDB
    27017, // MongoDB
    50051, // gRPC
];

/// A port of a Service or a slice. An absent text is empty.
pub(in crate::cluster) struct Port<'a> {
    pub name: &'a str,
    pub protocol: &'a str,
    pub app_protocol: &'a str,
    pub number: i64,
}

impl Port<'_> {
    pub fn stays_open(&self) -> bool {
        if !matches!(self.protocol, "" | "TCP") {
            return false;
        }
        if self.number == ISTIOD_WITH_TLS {
            return true;
        }
        let name = if self.name == "http" { "" } else { self.name };
        for text in [self.app_protocol, name] {
            if has_word(text, &SIDE_JOBS) {
                return false;
            }
            let is_for_logs = LOG_SHIPPERS.contains(&text.trim_start_matches("tcp-"));
            if has_word(text, &PROTOCOLS) || names_kafka(text) || is_for_logs {
                return true;
            }
            if has_word(text, &HTTP) {
                return false;
            }
        }
        NUMBERS.contains(&self.number) || self.number == KAFKA_PORT
    }

    /// Whether its name or its `appProtocol` says gRPC, and neither names another protocol.
    pub fn declares_grpc(&self) -> bool {
        let mut others = PROTOCOLS.to_vec();
        others.retain(|it| !GRPC.contains(it) && !HTTP_2.contains(it));
        self.says(&GRPC) && !self.says(&others)
    }

    /// Whether it names Kafka, or has Kafka's number and names no other protocol.
    pub fn suggests_kafka(&self) -> bool {
        names_kafka(self.name)
            || names_kafka(self.app_protocol)
            || (self.number == KAFKA_PORT && !self.says(&PROTOCOLS))
    }

    fn says(&self, words: &[&str]) -> bool {
        has_word(self.name, words) || has_word(self.app_protocol, words)
    }

    /// The name, or else the number.
    pub fn label(&self) -> String {
        if self.name.is_empty() {
            self.number.to_string()
        } else {
            self.name.to_owned()
        }
    }
}

fn names_kafka(text: &str) -> bool {
    has_word(text, &["kafka"]) && !has_word(text, &NO_BROKER)
}

pub(crate) fn has_word(text: &str, words: &[&str]) -> bool {
    let mut own = text.split(['-', '/']);
    own.any(|own| words.iter().any(|word| word.eq_ignore_ascii_case(own)))
}
