//! The totals of `recommend` with Jobs, Fargate, downloads and pods without counters, from
//! Prometheus and from the kubelets.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::company::{Company, Kind, Quirk};
use crate::api_server::fixed::FixedServer;
use crate::binary::{stderr, stdout};
use crate::cluster::ZONES;
use crate::prometheus_server::Prometheus;

/// What `recommend` has printed for a company, in dollars a month.
#[derive(Debug)]
struct Bill {
    truth: f64,
    /// Without the calls to pods that have no counters.
    truth_with_counters: f64,
    printed: f64,
    upper: Option<f64>,
    /// Whether a warning names a workload that has downloaded.
    names_download: bool,
    text: String,
}

/// How a report tells the true total.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Told {
    WithinAQuarter,
    ByUpperEstimate,
    ByWarning,
    Wrongly,
}

impl Bill {
    fn told(&self) -> Told {
        if (self.truth - self.printed).abs() <= self.printed / 4.0 {
            return Told::WithinAQuarter;
        }
        // The report rounds to dollars.
        let range = |upper: f64| self.printed..=upper + 1.0;
        if self.upper.is_some_and(|it| range(it).contains(&self.truth)) {
            return Told::ByUpperEstimate;
        }
        if self.names_download && self.truth < self.printed {
            return Told::ByWarning;
        }
        // The Services that it names must explain the shortfall.
        let most = self.upper.unwrap_or_default().max(1.25 * self.printed) + 1.0;
        if self.text.contains("no counters, so the totals leave out")
            && self.truth > self.printed
            && self.truth_with_counters <= most
        {
            return Told::ByWarning;
        }
        Told::Wrongly
    }

    /// Whether the report has an upper estimate or a warning.
    fn has_caveat(&self) -> bool {
        self.upper.is_some() || self.text.contains("may be wrong")
    }

    #[track_caller]
    fn assert_true(&self, figure: Option<f64>) {
        let is_near = figure.is_some_and(|it| (it / self.truth - 1.0).abs() < 0.02);
        assert!(is_near, "{self:?}");
    }
}

fn serving(company: &Company) -> FixedServer {
    let objects = company.objects("aws");
    let of_kind = |kind: &str| -> Vec<Value> {
        let objects = objects.iter().filter(|it| it["kind"] == kind);
        objects.cloned().collect()
    };
    let slices = of_kind("EndpointSlice");
    let mut server = FixedServer::new()
        .with_list("/api/v1/nodes", &of_kind("Node"))
        .with_list("/api/v1/namespaces", &[])
        .with_list("/api/v1/services", &of_kind("Service"))
        .with_list("/apis/discovery.k8s.io/v1/endpointslices", &slices);
    let summaries = company.summaries();
    let empty = json!({"node": {}});
    for node in of_kind("Node") {
        let name = node["metadata"]["name"].as_str().unwrap();
        let path = format!("/api/v1/nodes/{name}/proxy/stats/summary");
        server = server.with(&path, summaries.get(name).unwrap_or(&empty));
    }
    server.start()
}

async fn bill(company: &Company, flags: &str) -> Bill {
    let server = serving(company);
    let mut command = crate::program::zonewise();
    command.env("KUBECONFIG", "no/such/file");
    command.arg("recommend").args(flags.split(' '));
    command.arg(format!("--server=127.0.0.1:{}", server.port()));
    let output = tokio::task::spawn_blocking(move || command.output().unwrap());
    let output = output.await.unwrap();

    let (text, warnings) = (crate::commands::unwrapped(stdout(&output)), stderr(&output));
    let dollars_after = |words: &str| -> Option<f64> {
        let (figure, _) = text.split_once(words)?.1.split_once(' ')?;
        figure.replace(',', "").parse().ok()
    };
    let printed = dollars_after(" today $");
    let mut downloaders = company.downloaders().into_iter();
    let words = warnings.split([' ', ',']);
    Bill {
        truth: company.bill(&company.first_hints()),
        truth_with_counters: company.bill_with_counters(),
        printed: printed.unwrap_or_else(|| panic!("{text}{warnings}")),
        upper: dollars_after("a month costs $"),
        names_download: downloaders
            .any(|name| words.clone().any(|it| it == format!("shop/{name}"))),
        text: format!("{text}{warnings}"),
    }
}

/// The bills of each company: that from the kubelets, and that from Prometheus if it is installed.
async fn bills(companies: &[Company]) -> Vec<Vec<Bill>> {
    let numbered = || companies.iter().enumerate();
    let series = numbered().flat_map(|(number, it)| it.series(&number.to_string()));
    let prometheus = Prometheus::with(&series.collect::<Vec<_>>()).start();
    let mut all = Vec::new();
    for (number, company) in numbered() {
        let mut bills = vec![bill(company, "--bytes-from kubelets").await];
        if let Some(server) = &prometheus {
            let url = server.url();
            let flags = format!(
                "--prometheus-url={url} --prometheus-window=30m --prometheus-match=cluster={number}"
            );
            bills.push(bill(company, &flags).await);
        }
        all.push(bills);
    }
    all
}

/// `COMPANIES=40` and `--nocapture` print the figures of docs/recommend.md#dollars.
fn companies() -> impl Iterator<Item = Company> {
    let count: u64 = std::env::var("COMPANIES").map_or(3, |it| it.parse().unwrap());
    (2000..2000 + count).map(Company::random)
}

#[tokio::test]
async fn the_bill_of_a_plain_company_is_true_and_seldom_has_a_caveat() {
    let all = bills(&companies().collect::<Vec<_>>()).await;
    for bill in all.iter().flatten() {
        assert_eq!(bill.told(), Told::WithinAQuarter, "{bill:?}");
    }
    let with_caveat = all.iter().filter(|it| it.iter().any(Bill::has_caveat));
    let with_caveat = with_caveat.count();
    println!(
        "{with_caveat} of {} plain companies have a caveat",
        all.len()
    );
    assert!(3 * with_caveat <= all.len());
}

#[tokio::test]
async fn the_bill_of_a_company_with_quirks_is_true_or_has_a_caveat() {
    let companies = companies().map(Company::with_quirks);
    let mut counts = BTreeMap::<_, u32>::new();
    for (seed, bills) in (2000..).zip(bills(&companies.collect::<Vec<_>>()).await) {
        for (source, bill) in ["kubelets", "Prometheus"].into_iter().zip(bills) {
            let told = bill.told();
            println!(
                "company {seed}, {source}: true {:.0}, printed {}, upper {:?}, {told:?}",
                bill.truth, bill.printed, bill.upper
            );
            if told == Told::Wrongly {
                println!("{bill:?}");
            }
            *counts.entry((source, told, bill.has_caveat())).or_default() += 1;
        }
    }
    for ((source, told, has_caveat), count) in &counts {
        println!("{source}: {count} {told:?}, with a caveat: {has_caveat}");
    }
    assert!(counts.keys().all(|it| it.1 != Told::Wrongly), "{counts:?}");
}

/// The client is the workload 0. It calls `api1` with 40 MB/s.
fn pair(client: Kind, quirk: Option<Quirk>) -> Company {
    let mut it = Company::empty();
    let [client, api] = [client, Kind::Api].map(|kind| it.add(kind, &ZONES));
    it.call(client, api, 40e6);
    if let Some(quirk) = quirk {
        it.set(client, quirk);
    }
    it
}

#[tokio::test]
async fn a_client_on_fargate_counts_like_any_other() {
    let companies = [Kind::Api, Kind::Batch]
        .map(|kind| [None, Some(Quirk::Fargate)].map(|quirk| pair(kind, quirk)));
    let all = bills(companies.as_flattened()).await;
    for bill in all[..2].iter().flatten() {
        bill.assert_true(Some(bill.printed));
        assert_eq!(bill.upper, None, "{bill:?}");
    }
    // A client behind no Service leaves its half to the upper estimate.
    for bill in all[2..].iter().flatten() {
        bill.assert_true(Some(2.0 * bill.printed));
        bill.assert_true(bill.upper);
    }
}

#[tokio::test]
async fn ended_jobs_and_clients_without_counters_get_a_true_upper_estimate() {
    let companies = [
        pair(Kind::Job, None),
        pair(Kind::Api, Some(Quirk::NoCounters)),
    ];
    let causes = ["Jobs", "pods without counters (shop/api0)"];
    for (bills, cause) in bills(&companies).await.iter().zip(causes) {
        for bill in bills {
            bill.assert_true(bill.upper);
            let sentence = format!("The traffic of shop/api1 may be with {cause}");
            assert!(bill.text.contains(&sentence), "{bill:?}");
            let is_left_out = bill
                .text
                .contains("no counters, so the totals leave out shop/api0");
            assert_eq!(is_left_out, cause != "Jobs", "{bill:?}");
        }
    }
}

#[tokio::test]
async fn the_uploads_of_jobs_do_not_cancel_out_their_reads() {
    let mut company = pair(Kind::Job, None);
    let sink = company.add(Kind::Api, &ZONES);
    company.upload(0, sink, 30e6);
    for bill in bills(&[company]).await.iter().flatten() {
        bill.assert_true(bill.upper);
        assert!(bill.text.contains("shop/api2 may be with Jobs"), "{bill:?}");
    }
}

/// The batch has ten times the bytes of the Services, and none of them has a cost.
#[tokio::test]
async fn a_download_is_found_beside_much_traffic_without_a_cost() {
    let download = Quirk::Download {
        seconds: 1500,
        bytes: 30e9,
    };
    let mut company = pair(Kind::Api, Some(download));
    company.outside(1, [0.0, 40e6]);
    let batch = company.add(Kind::Batch, &ZONES);
    company.outside(batch, [400e6, 400e6]);
    let bills = bills(&[company]).await.remove(0);
    assert!(bills[0].names_download, "{bills:?}");
    // A later rate leaves the 20 MB/s that `api1` counts for the outside.
    for bill in &bills[1..] {
        bill.assert_true(Some(bill.printed / 1.5));
    }
}

/// The client also sends to the outside, so the cap does not take the download off.
#[tokio::test]
async fn a_download_is_named_unless_a_later_rate_takes_it_out() {
    let companies = [25, 5, 2880].map(|minutes| {
        let mut it = pair(Kind::Api, None);
        let ranker = it.add(Kind::Api, &ZONES);
        it.call(ranker, 1, 4e6);
        it.outside(0, [0.0, 10e6]);
        let seconds = 60 * minutes;
        it.set(
            ranker,
            Quirk::Download {
                seconds,
                bytes: 30e9,
            },
        );
        it
    });
    let all = bills(&companies).await;
    // The warnings of the kubelets and of Prometheus.
    for (bills, named) in all
        .iter()
        .zip([[true, false], [true, true], [false, false]])
    {
        for (bill, is_named) in bills.iter().zip(named) {
            assert_eq!(bill.names_download, is_named, "{bill:?}");
            if !is_named {
                assert!((bill.printed / bill.truth - 1.0).abs() < 0.03, "{bill:?}");
            }
        }
    }
}
