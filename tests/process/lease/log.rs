//! Captures the candidates' logs.

use std::fmt::{Debug, Write as _};
use std::sync::{Mutex, Once};

use tracing::field::{Field, Visit};
use tracing_subscriber::layer::{Context, Layer, SubscriberExt as _};

/// Shared by all parallel tests, because tracing's per-thread subscribers lose events.
static LINES: Mutex<Vec<Line>> = Mutex::new(Vec::new());

#[derive(Default)]
struct Line {
    identity: String,
    text: String,
}

/// Starts capturing.
pub fn keep() {
    static BEGUN: Once = Once::new();
    BEGUN.call_once(|| {
        let subscriber = tracing_subscriber::registry().with(Capture);
        tracing::subscriber::set_global_default(subscriber).expect("there is no other");
    });
}

/// A candidate's log lines: level, message and cause.
pub fn of(identity: &str) -> Vec<String> {
    let lines = LINES.lock().expect("no thread panicked");
    let own = lines.iter().filter(|line| line.identity == identity);
    own.map(|line| line.text.clone()).collect()
}

struct Capture;

impl<S: tracing::Subscriber> Layer<S> for Capture {
    fn on_event(&self, event: &tracing::Event<'_>, _: Context<'_, S>) {
        let mut fields = Fields::default();
        event.record(&mut fields);
        let text = format!(
            "{} {}{}",
            event.metadata().level(),
            fields.message,
            fields.why
        );
        LINES.lock().expect("no thread panicked").push(Line {
            identity: fields.identity,
            text,
        });
    }
}

#[derive(Default)]
struct Fields {
    identity: String,
    message: String,
    why: String,
}

impl Visit for Fields {
    fn record_str(&mut self, field: &Field, value: &str) {
        match field.name() {
            "why" => self.why = format!(": {value}"),
            "identity" => value.clone_into(&mut self.identity),
            _ => {}
        }
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        if field.name() == "message" {
            let _ = write!(self.message, "{value:?}");
        }
    }
}
