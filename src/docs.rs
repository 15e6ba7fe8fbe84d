//! Addresses of the published documentation.

/// The address of a page under `docs/`, with an optional anchor. It is a macro so that `concat!` accepts it.
macro_rules! doc_url {
    ($page:literal) => {
        concat!(
            "https://github.com/zonewise/zonewise/blob/main/docs/",
            $page
        )
    };
}

pub(crate) use doc_url;

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    /// The text of a file, or of all files under a folder.
    fn read(path: impl AsRef<Path>) -> String {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(path);
        if let Ok(entries) = fs::read_dir(&path) {
            return entries.map(|entry| read(entry.unwrap().path())).collect();
        }
        fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
    }

    /// The anchor that GitHub gives a heading.
    fn anchor_of(heading: &str) -> String {
        let mut anchor = heading.trim_start_matches(['#', ' ']).replace(' ', "-");
        anchor.retain(|c| c.is_alphanumeric() || "-_".contains(c));
        anchor.to_lowercase()
    }

    #[test]
    fn each_page_and_anchor_exists() {
        let sources = read("src");
        let calls: Vec<&str> = sources.split(concat!("doc_url", "!(")).skip(1).collect();
        assert!(calls.len() > 10, "{} addresses", calls.len());
        for call in calls {
            let address = call.split('"').nth(1).unwrap();
            let (page, anchor) = address.split_once('#').unwrap_or((address, ""));
            let text = read(format!("docs/{page}"));
            let mut headings = text.lines().filter(|line| line.starts_with('#'));
            let exists = anchor.is_empty()
                || text.contains(&format!("<a id=\"{anchor}\">"))
                || headings.any(|heading| anchor_of(heading) == anchor);
            assert!(exists, "{address}");
        }
    }

    #[test]
    fn the_chart_has_the_same_base_address() {
        assert!(read("charts/zonewise/Chart.yaml").contains(doc_url!("installation.md")));
    }
}
