//! Compares `metadata.managedFields` lists.
//!
//! The webhook removes zonewise's own entry, because entries are sorted by time. With an extra one, a write that changes
//! nothing could reorder them, and store a new version of the slice.

use super::json::{Reader, Result};

/// The largest list to compare, as JSON. Typical lists have a few hundred bytes.
const MAX_BYTES: usize = 256 << 10;

/// Whether two lists are equal, ignoring timestamps and the ownership of `annotation`. Always false above 256 KiB.
pub fn agree(one: &str, other: &str, annotation: Option<&str>) -> bool {
    if one.len().max(other.len()) > MAX_BYTES {
        return false;
    }

    // In FieldsV1, the key of a field is `f:` and its name. Without an annotation, the path is empty and omits nothing.
    let field = annotation.map(|annotation| format!("f:{annotation}"));
    let path = field
        .iter()
        .flat_map(|field| ["fieldsV1", "f:metadata", "f:annotations", field]);
    let path: Vec<&str> = path.collect();

    let Ok(one) = normalize(one, &path) else {
        return false;
    };
    normalize(other, &path) == Ok(one)
}

/// Returns comparable text for a list, without timestamps and without the field at `path` in each entry.
fn normalize(list: &str, path: &[&str]) -> Result<String> {
    let mut text = String::with_capacity(list.len());
    let mut reader = Reader::new(list);
    reader.list(|reader| {
        // The line break keeps the members of different entries apart.
        text.push('\n');
        reader.object(|reader, key| match &*key {
            "time" => reader.skip(),
            key => copy_member(reader, key, path, &mut text),
        })
    })?;
    Ok(text)
}

/// Copies an object member. Omits the field at `path`. Also omits parent objects that become empty.
fn copy_member(reader: &mut Reader<'_>, key: &str, path: &[&str], copy: &mut String) -> Result<()> {
    let start = reader.key_offset();
    match path {
        [last] if key == *last => reader.skip(),
        [first, rest @ ..] if key == *first && reader.peek()? == b'{' => {
            // The object is copied first, and taken back if it turns out to be empty.
            let length = copy.len();
            copy.push_str(reader.since(start));
            copy.push('{');
            let empty = copy.len();
            reader.object(|reader, key| copy_member(reader, &key, rest, copy))?;
            // In FieldsV1, "." denotes the map itself.
            if matches!(&copy[empty..], "" | r#"".":{}"#) {
                copy.truncate(length);
            } else {
                copy.push('}');
            }
            Ok(())
        }
        _ => {
            reader.skip()?;
            copy.push_str(reader.since(start));
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(manager: &str, time: &str, annotations: &str) -> String {
        format!(
            r#"{{"manager":"{manager}","time":"{time}","fieldsV1":{{"f:metadata":{{{annotations}"f:labels":{{}}}}}}}}"#
        )
    }

    fn agree_on_trigger(one: &str, other: &str) -> bool {
        agree(&format!("[{one}]"), &format!("[{other}]"), Some("trigger"))
    }

    #[test]
    fn the_manager_of_an_annotation_matters_unless_it_is_ignored() {
        let alone = entry("m", "1", r#""f:annotations":{".":{},"f:trigger":{}},"#);
        let two = format!(
            "{alone},{}",
            entry("bob", "1", r#""f:annotations":{"f:trigger":{}},"#)
        );
        let agree = |other: &str| agree(&format!("[{alone}]"), &format!("[{other}]"), None);
        assert!(agree(&alone) && !agree(&two));
        assert!(!agree(&entry("m", "1", "")));
    }

    #[test]
    fn times_and_the_annotation_make_no_difference() {
        let stored = entry("m", "1", r#""f:annotations":{".":{},"f:trigger":{}},"#);
        assert!(agree_on_trigger(&stored, &entry("m", "2", "")));
        let others = |trigger: &str| {
            entry(
                "m",
                "1",
                &format!(r#""f:annotations":{{{trigger}"f:x":{{}}}},"#),
            )
        };
        assert!(agree_on_trigger(&others(""), &others(r#""f:trigger":{},"#)));
    }

    #[test]
    fn other_differences_matter() {
        let stored = entry("m", "1", "");
        assert!(!agree_on_trigger(&stored, &entry("alice", "1", "")));
        let two = format!("{stored},{}", entry("alice", "1", ""));
        assert!(!agree_on_trigger(&stored, &two));
        let annotated = entry("m", "1", r#""f:annotations":{".":{},"f:x":{}},"#);
        assert!(!agree_on_trigger(&stored, &annotated));
        assert!(!agree_on_trigger("1", "1"), "no entries");
    }

    #[test]
    fn oversized_lists_never_agree() {
        let long = format!("[{}{{}}]", "{},".repeat(MAX_BYTES / 3));
        assert!(!agree(&long, &long, None));
    }
}
