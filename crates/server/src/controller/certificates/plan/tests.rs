//! Tests that rotation never breaks trust, and that the plan repairs any Secret.

use std::collections::VecDeque;
use std::sync::LazyLock;
use std::time::Duration as StdDuration;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use rcgen::{
    BasicConstraints, CertificateParams, ExtendedKeyUsagePurpose, GeneralSubtree, IsCa, KeyPair,
    KeyUsagePurpose, NameConstraints,
};
use time::Duration;
use tokio::time::Instant;

use super::*;
use crate::controller::certificates::contents::{
    BUNDLE, CA_KEY, CERTIFICATE, Data, KEY, NEXT_CA_KEY,
};
use crate::controller::certificates::state::TrustTimes;
use crate::for_all::for_all;
use zonewise_client::certs::trust;

const NAME: &str = "zonewise.zonewise.svc";

fn rules((lifetime, ca_lifetime): (u64, u64)) -> CertificateRules {
    let [lifetime, ca_lifetime] = [lifetime, ca_lifetime].map(StdDuration::from_secs);
    CertificateRules::new(
        vec![NAME.to_owned(), "10.0.0.1".to_owned()],
        lifetime,
        ca_lifetime,
    )
    .unwrap()
}

/// Lifetimes of a certificate and of its CA, in seconds.
fn lifetimes() -> impl Strategy<Value = (u64, u64)> {
    const DAY: u64 = 24 * 3600;
    select(vec![
        (5, 10),
        (7, 45),
        (60, 120),
        (60, 3600),
        (3600, 7200),
        (90 * DAY, 365 * DAY),
    ])
}

fn start() -> OffsetDateTime {
    OffsetDateTime::from_unix_timestamp(1_800_000_000).unwrap()
}

fn context_at(now: OffsetDateTime) -> RenewalContext<'static> {
    static NOTHING: LazyLock<LastGoodBundle> = LazyLock::new(LastGoodBundle::default);
    RenewalContext {
        now,
        next_is_trusted: false,
        last_good: &NOTHING,
    }
}

/// The state of a replica that has read this Secret.
fn last_good_of(data: &Data) -> LastGoodBundle {
    let mut last_good = LastGoodBundle::default();
    last_good.record(&Contents::read(data), start(), |_| true);
    last_good
}

/// Returns the plan and the Secret's data after applying it.
fn sync(
    data: &Data,
    rules: &CertificateRules,
    context: &RenewalContext<'_>,
) -> (CertificatePlan, Data) {
    let contents = Contents::read(data);
    let due = plan(&contents, rules, context);
    let after = apply(&due, &contents, rules, context).unwrap();
    (due, after.merged_into(data))
}

/// Reconciles until nothing is due. That takes two steps if the promoted CA is itself due for rotation.
fn settled(data: &Data, rules: &CertificateRules, now: OffsetDateTime) -> Data {
    let mut data = sync(data, rules, &context_at(now)).1;
    let (due, after) = sync(&data, rules, &context_at(now));
    if due.ca == CaStep::CreateNext {
        data = after;
    }
    data
}

const NOTHING_DUE: CertificatePlan = CertificatePlan {
    ca: CaStep::Keep,
    server: None,
};

fn trusts(
    bundle: &[u8],
    server: &ServerCertificate,
    now: OffsetDateTime,
) -> Result<(), trust::TrustError> {
    let (cas, _) = read::certificates(bundle);
    trust::verify_chain(server.serving.chain(), &cas, NAME, now)
}

/// Asserts the invariants of a healthy Secret.
fn assert_good(data: &Data, rules: &CertificateRules, now: OffsetDateTime) {
    let contents = Contents::read(data);
    let ca = contents.signing.unwrap();
    let server = contents.server.unwrap();
    assert!(ca.is_valid(now));
    assert!(server.is_usable(&ca, rules, now));
    assert!(server.leaf.validity.until <= ca.certificate.validity.until);
    trusts(&data[BUNDLE], &server, now).unwrap();
    assert!(contents.bundle.len() <= MAX_OTHER_CAS + 2);
    let (due, after) = sync(data, rules, &context_at(now));
    assert_eq!(due, NOTHING_DUE, "reconciling is idempotent");
    assert_eq!(&after, data);
}

// === Histories ===

/// A simulated Secret and webhook configuration, with their recent certificates and bundles.
struct SecretHistory {
    rules: CertificateRules,
    now: OffsetDateTime,
    clock: Instant,
    secret: Data,
    /// `secret`, parsed. Parsing costs far more than the rest of a step, and most steps change nothing.
    contents: Contents,
    /// The CAs in the webhook configuration.
    configured: Vec<Certificate>,
    trust: TrustTimes,
    /// Each entry has the time at which it was replaced.
    certificates: VecDeque<(ServerCertificate, Option<OffsetDateTime>)>,
    bundles: VecDeque<(Vec<Certificate>, Option<OffsetDateTime>)>,
    rotations: usize,
}

impl SecretHistory {
    fn begin(rules: CertificateRules) -> Self {
        let secret = sync(&Data::new(), &rules, &context_at(start())).1;
        let contents = Contents::read(&secret);
        let configured = read::certificates(&secret[BUNDLE]).0;
        let server = contents.server.clone().unwrap();
        Self {
            rules,
            now: start(),
            clock: Instant::now(),
            configured: configured.clone(),
            secret,
            contents,
            trust: TrustTimes::default(),
            certificates: [(server, None)].into(),
            bundles: [(configured, None)].into(),
            rotations: 0,
        }
    }

    fn advance(&mut self, time: StdDuration) {
        self.now += time;
        self.clock += time;
    }

    /// Replaces the Secret's data, and returns whether it changed.
    fn store(&mut self, secret: Data) -> bool {
        if secret == self.secret {
            return false;
        }
        self.contents = Contents::read(&secret);
        self.secret = secret;
        true
    }

    /// Runs one reconciliation of the leader. With `write_bundle`, it also updates the webhook configuration.
    /// Returns whether the Secret changed.
    fn step(&mut self, write_bundle: bool) -> bool {
        let next = self.contents.next.as_ref().map(|next| &next.certificate);
        let seen = next.filter(|next| self.configured.contains(next));
        let seen = seen.map(|next| next.public_key.as_slice());
        self.trust.record(seen, self.clock);
        let next_is_trusted = next.is_some_and(|next| {
            let overlap = self.rules.overlap();
            self.trust
                .trusted_for(&next.public_key, overlap, self.clock)
        });
        let context = RenewalContext {
            next_is_trusted,
            ..context_at(self.now)
        };

        let due = plan(&self.contents, &self.rules, &context);
        let after = apply(&due, &self.contents, &self.rules, &context).unwrap();
        let has_changed = self.store(after.merged_into(&self.secret));
        if due.ca == CaStep::PromoteNext {
            self.rotations += 1;
        }
        if due.server.is_some() {
            let server = self.contents.server.clone().unwrap();
            publish(&mut self.certificates, server, self.now);
        }
        if write_bundle && self.configured != self.contents.bundle {
            self.configured = read::certificates(&self.secret[BUNDLE]).0;
            publish(&mut self.bundles, self.configured.clone(), self.now);
        }
        has_changed
    }

    /// Asserts that every recent bundle trusts every recent certificate.
    fn assert_trusted(&mut self) {
        let since = self.now - self.rules.overlap();
        let is_recent = |until: &Option<OffsetDateTime>| until.is_none_or(|until| until > since);
        self.certificates.retain(|(_, until)| is_recent(until));
        self.bundles.retain(|(_, until)| is_recent(until));
        for (server, _) in &self.certificates {
            if !server.leaf.validity.contains(self.now) {
                continue;
            }
            for (bundle, _) in &self.bundles {
                let trusted = trust::verify_chain(server.serving.chain(), bundle, NAME, self.now);
                assert!(trusted.is_ok(), "at {}: {trusted:?}", self.now);
            }
        }
    }

    fn is_rotating(&self) -> bool {
        self.contents.next.is_some() || self.bundles.len() + self.certificates.len() > 2
    }
}

fn publish<T>(published: &mut VecDeque<(T, Option<OffsetDateTime>)>, next: T, now: OffsetDateTime) {
    if let Some((_, until)) = published.back_mut() {
        *until = Some(now);
    }
    published.push_back((next, None));
}

/// The number of random cases in a full run. The environment variable `CASES` scales it.
const CASES: u32 = 64;

#[test]
fn every_recent_bundle_trusts_every_recent_certificate() {
    // Each step verifies signatures, and the number of steps grows with the renewals under one CA. More than a dozen only
    // repeat each other. A CA of 720 s still has the longest overlap period.
    let lifetimes = lifetimes().prop_map(|(server, ca)| (server, ca.min(12 * server)));
    let any_case = (lifetimes, vec((0.2_f64..1.5, any::<Index>()), 50));
    for_all(CASES, any_case, |(lifetimes, steps)| {
        let mut history = SecretHistory::begin(rules(lifetimes));
        let end = start() + history.rules.ca_lifetime() * 3;
        let mut steps = steps.iter().cycle();
        while history.now < end {
            let (factor, chance) = steps.next().unwrap();
            let step = if history.is_rotating() {
                history.rules.interval()
            } else {
                StdDuration::from_secs(lifetimes.0) / 15
            };
            history.advance(step.mul_f64(*factor));
            // One bundle write in five fails, as in an outage or a conflict.
            let has_changed = history.step(chance.index(5) > 0);
            if has_changed {
                assert_good(&history.secret, &history.rules, history.now);
            }
            if history.is_rotating() {
                history.assert_trusted();
            }
        }
        prop_assert!(
            history.rotations >= 3,
            "{} CAs took over",
            history.rotations
        );
        Ok(())
    });
}

#[test]
fn the_secret_recovers_after_any_time_without_a_leader() {
    let any_case = (lifetimes(), vec(0.0_f64..1.3, 1..8));
    for_all(CASES, any_case, |(lifetimes, absences)| {
        let mut history = SecretHistory::begin(rules(lifetimes));
        for absence in absences {
            history.advance(StdDuration::from_secs(lifetimes.1).mul_f64(absence));
            history.step(true);
            history.store(settled(&history.secret, &history.rules, history.now));
            assert_good(&history.secret, &history.rules, history.now);
        }
        Ok(())
    });
}

#[test]
fn any_corrupt_secret_is_repaired() {
    let any_case = (
        lifetimes(),
        any::<bool>(),
        vec((any::<Index>(), damage()), 0..6),
        -30_i64..30,
    );
    for_all(CASES, any_case, |(lifetimes, rotating, damages, hours)| {
        let rules = rules(lifetimes);
        let mut data = sync(&Data::new(), &rules, &context_at(start())).1;
        if rotating {
            let late = start() + rules.ca_lifetime() * 7 / 10;
            data = sync(&data, &rules, &context_at(late)).1;
            prop_assert!(data.contains_key(NEXT_CA_KEY));
        }
        let good = data.clone();
        for (key, damage) in &damages {
            let keys = [BUNDLE, CA_KEY, NEXT_CA_KEY, CERTIFICATE, KEY];
            damage.apply(&mut data, keys[key.index(keys.len())], &good);
        }
        let now = start() + Duration::hours(hours);
        let before = Contents::read(&data);
        let after = settled(&data, &rules, now);
        assert_good(&after, &rules, now);
        let bundle = Contents::read(&after).bundle;
        let lost = before
            .bundle
            .iter()
            .find(|ca| !ca.is_expired(now) && !bundle.contains(ca));
        prop_assert!(lost.is_none(), "{lost:?}");
        Ok(())
    });
}

/// Damage to one entry of the Secret.
#[derive(Debug, Clone)]
enum Damage {
    Remove,
    Empty,
    Cut(Index),
    Flip(Index),
    Garbage(Vec<u8>),
    Twice,
    OtherEntry(Index),
    OtherSecret,
}

fn damage() -> impl Strategy<Value = Damage> {
    prop_oneof![
        Just(Damage::Remove),
        Just(Damage::Empty),
        any::<Index>().prop_map(Damage::Cut),
        any::<Index>().prop_map(Damage::Flip),
        vec(any::<u8>(), 0..200).prop_map(Damage::Garbage),
        Just(Damage::Twice),
        any::<Index>().prop_map(Damage::OtherEntry),
        Just(Damage::OtherSecret),
    ]
}

impl Damage {
    fn apply(&self, data: &mut Data, key: &str, good: &Data) {
        let value = data.remove(key).unwrap_or_default();
        let value = match self {
            Self::Remove => return,
            Self::Empty => Vec::new(),
            Self::Cut(_) | Self::Flip(_) if value.is_empty() => value,
            Self::Cut(at) => value[..at.index(value.len())].to_vec(),
            Self::Flip(at) => {
                let mut value = value;
                let at = at.index(value.len());
                value[at] ^= 1;
                value
            }
            Self::Garbage(bytes) => bytes.clone(),
            Self::Twice => value.repeat(2),
            Self::OtherEntry(index) => {
                let values: Vec<_> = good.values().collect();
                (*index.get(&values)).clone()
            }
            Self::OtherSecret => {
                let other = sync(&Data::new(), &rules((60, 120)), &context_at(start())).1;
                other.get(key).cloned().unwrap_or_default()
            }
        };
        data.insert(key.to_owned(), value);
    }
}

// === Single cases ===

/// The rules and the data of a new Secret.
fn new_secret() -> (CertificateRules, Data) {
    let rules = rules((3600, 7200));
    let data = sync(&Data::new(), &rules, &context_at(start())).1;
    (rules, data)
}

#[test]
fn the_first_certificate_is_backdated_and_has_the_configured_lifetime() {
    let (rules, data) = new_secret();
    assert_good(&data, &rules, start());
    let contents = Contents::read(&data);
    let of = |from, until| Validity {
        from: start() + from,
        until: start() + until,
    };
    let ca = contents.signing.unwrap();
    let server = contents.server.unwrap();
    assert_eq!(
        ca.certificate.validity,
        of(-Duration::HOUR, Duration::HOUR * 2)
    );
    assert_eq!(server.leaf.validity, of(-Duration::HOUR, Duration::HOUR));
    assert!(contents.next.is_none());
}

#[test]
fn a_certificate_is_renewed_after_two_thirds_of_its_lifetime_and_ca_and_bundle_stay() {
    let (rules, data) = new_secret();
    let at = |minutes| context_at(start() + Duration::minutes(minutes));
    assert_eq!(sync(&data, &rules, &at(39)).0, NOTHING_DUE);
    let (due, after) = sync(&data, &rules, &at(41));
    assert_eq!(
        (due.ca, due.server),
        (CaStep::Keep, Some("it expires soon"))
    );
    assert_eq!(
        (&after[BUNDLE], &after[CA_KEY]),
        (&data[BUNDLE], &data[CA_KEY])
    );
}

#[test]
fn a_clock_that_is_wrong_by_less_than_an_hour_changes_nothing() {
    let (rules, data) = new_secret();
    for minutes in [-59, 39] {
        let at = start() + Duration::minutes(minutes);
        assert_eq!(
            sync(&data, &rules, &context_at(at)).0,
            NOTHING_DUE,
            "{minutes}"
        );
        let server = Contents::read(&data).server.unwrap();
        trusts(&data[BUNDLE], &server, at).unwrap();
    }
}

#[test]
fn a_ca_is_rotated_in_two_steps_and_removed_by_the_next_rotation() {
    let (rules, mut data) = new_secret();
    let mut now = start();
    let mut signing = Vec::new();
    for _ in 0..3 {
        now += Duration::minutes(81);
        let context = context_at(now);
        let (due, made) = sync(&data, &rules, &context);
        assert_eq!(due.ca, CaStep::CreateNext);
        assert_eq!(made[CA_KEY], data[CA_KEY], "nothing is signed by it yet");
        let trusted = RenewalContext {
            next_is_trusted: true,
            ..context
        };
        let (due, used) = sync(&made, &rules, &trusted);
        assert_eq!(due.ca, CaStep::PromoteNext);
        assert_eq!(used[CA_KEY], made[NEXT_CA_KEY]);
        assert!(!used.contains_key(NEXT_CA_KEY));
        assert_good(&used, &rules, now);
        let [before, after] = [&data, &used].map(|data| Contents::read(data).signing.unwrap());
        assert_eq!(
            Contents::read(&used).bundle,
            [after.certificate.clone(), before.certificate]
        );
        signing.push(after.certificate);
        data = used;
    }
    signing.dedup();
    assert_eq!(signing.len(), 3);
}

#[test]
fn a_deleted_secret_is_recreated_and_previous_cas_stay_trusted() {
    let (rules, data) = new_secret();
    let last_good = last_good_of(&data);
    let context = RenewalContext {
        last_good: &last_good,
        ..context_at(start())
    };
    let (due, after) = sync(&Data::new(), &rules, &context);
    assert_eq!(due.ca, CaStep::Bootstrap);
    let contents = Contents::read(&after);
    assert_eq!(contents.bundle.len(), 2);
    assert_eq!(contents.bundle[1..], *last_good.bundle());
    let before = Contents::read(&data).server.unwrap();
    trusts(&after[BUNDLE], &before, start()).unwrap();
}

#[test]
fn a_restored_secret_keeps_the_serving_certificates_ca() {
    let (rules, older) = new_secret();
    let newer = sync(&Data::new(), &rules, &context_at(start())).1;
    let served = Contents::read(&newer).server.unwrap();
    let mut last_good = last_good_of(&newer);
    last_good.record(&Contents::read(&older), start(), |_| true);
    let context = RenewalContext {
        last_good: &last_good,
        ..context_at(start())
    };
    let (due, after) = sync(&older, &rules, &context);
    assert_eq!(
        due, NOTHING_DUE,
        "the older CA and its certificate are good"
    );
    assert_eq!(after[CERTIFICATE], older[CERTIFICATE]);
    let offered = Contents::read(&after).server.unwrap();
    for server in [&served, &offered] {
        trusts(&after[BUNDLE], server, start()).unwrap();
    }
    let (due, again) = sync(&after, &rules, &context);
    assert_eq!((due, again), (NOTHING_DUE, after.clone()), "once is enough");
    let over = start() + rules.ca_lifetime();
    let context = RenewalContext {
        now: over,
        ..context
    };
    let later = sync(&after, &rules, &context).1;
    assert_eq!(
        Contents::read(&later).bundle.len(),
        1,
        "all other CAs have expired"
    );
}

#[test]
fn many_foreign_cas_do_not_evict_the_serving_certificates_ca() {
    let (rules, data) = new_secret();
    let mut foreign = Data::new();
    for _ in 0..=MAX_OTHER_CAS {
        foreign.remove(CA_KEY);
        foreign = sync(&foreign, &rules, &context_at(start())).1;
    }
    let last_good = last_good_of(&data);
    let context = RenewalContext {
        last_good: &last_good,
        ..context_at(start())
    };
    let after = sync(&foreign, &rules, &context).1;
    let served = Contents::read(&data).server.unwrap();
    trusts(&after[BUNDLE], &served, start()).unwrap();
    assert_good(&after, &rules, start());
}

#[test]
fn expired_and_repeated_cas_do_not_evict_a_valid_one() {
    let (rules, data) = new_secret();
    let ca_from = |time| {
        let other = sync(&Data::new(), &rules, &context_at(time)).1;
        Contents::read(&other).bundle.remove(0)
    };
    let expired = ca_from(start() - rules.ca_lifetime() * 2);
    let repeated = ca_from(start());
    let valid = ca_from(start());

    for filler in [expired, repeated] {
        let mut contents = Contents::read(&data);
        contents.bundle.extend(vec![filler; MAX_OTHER_CAS]);
        contents.bundle.push(valid.clone());
        prune_bundle(&mut contents, start());
        assert!(contents.bundle.contains(&valid));
    }
}

#[test]
fn a_shorter_lifetime_takes_effect_at_once() {
    let (_, data) = new_secret();
    let day = rules((24 * 3600, 365 * 24 * 3600));
    let long = sync(&Data::new(), &day, &context_at(start())).1;
    let (due, _) = sync(&long, &rules((3600, 7200)), &context_at(start()));
    assert_eq!(due.ca, CaStep::CreateNext);
    assert_eq!(due.server, Some("its lifetime is too long"));
    let (due, _) = sync(&data, &day, &context_at(start()));
    assert_eq!(
        due.ca,
        CaStep::CreateNext,
        "relative to a longer lifetime, the CA expires soon"
    );
}

#[test]
fn unrelated_entries_of_the_secret_stay() {
    let (rules, mut data) = new_secret();
    data.insert("note.txt".to_owned(), b"ask Ada".to_vec());
    data.remove(KEY);
    let after = sync(&data, &rules, &context_at(start())).1;
    assert_eq!(after["note.txt"], b"ask Ada");
    assert_good(&after, &rules, start());
}

/// A foreign CA and its key, in PEM.
fn foreign_ca(change: impl FnOnce(&mut CertificateParams)) -> [Vec<u8>; 2] {
    let mut ca = CertificateParams::default();
    ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    change(&mut ca);
    let key = KeyPair::generate().unwrap();
    [ca.self_signed(&key).unwrap().pem(), key.serialize_pem()].map(String::into_bytes)
}

/// A CA that is constrained to names under example.com.
fn example_com_ca() -> [Vec<u8>; 2] {
    foreign_ca(|ca| {
        ca.name_constraints = Some(NameConstraints {
            permitted_subtrees: vec![GeneralSubtree::DnsName("example.com".to_owned())],
            excluded_subtrees: Vec::new(),
        });
    })
}

#[test]
fn a_ca_that_api_servers_reject_is_replaced() {
    let (rules, data) = new_secret();
    let served = Contents::read(&data).server.unwrap();
    let last_good = last_good_of(&data);
    let context = RenewalContext {
        last_good: &last_good,
        ..context_at(start())
    };
    for [certificate, key] in [
        example_com_ca(),
        foreign_ca(|ca| ca.key_usages = vec![KeyUsagePurpose::DigitalSignature]),
        foreign_ca(|ca| ca.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth]),
        foreign_ca(|ca| ca.is_ca = IsCa::ExplicitNoCa),
    ] {
        let mut useless = data.clone();
        useless.extend([(BUNDLE.to_owned(), certificate), (CA_KEY.to_owned(), key)]);
        let (due, after) = sync(&useless, &rules, &context);
        assert_eq!(due.ca, CaStep::Bootstrap);
        assert_good(&after, &rules, start());
        trusts(&after[BUNDLE], &served, start()).unwrap();
    }
}

#[test]
fn a_next_ca_that_api_servers_reject_never_signs() {
    let (rules, data) = new_secret();
    let [certificate, key] = example_com_ca();
    let mut useless = data.clone();
    let bundle = [certificate, data[BUNDLE].clone()].concat();
    useless.extend([(BUNDLE.to_owned(), bundle), (NEXT_CA_KEY.to_owned(), key)]);
    let context = RenewalContext {
        next_is_trusted: true,
        ..context_at(start())
    };
    let (due, after) = sync(&useless, &rules, &context);
    assert_eq!(due, NOTHING_DUE);
    assert_eq!(after[CA_KEY], data[CA_KEY]);
    assert!(!after.contains_key(NEXT_CA_KEY));
}
