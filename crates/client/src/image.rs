//! Reads the names of container images.

/// The tag of an image such as `registry:5000/name:tag@sha256:digest`.
pub fn image_tag(image: &str) -> Option<&str> {
    let name = image.split('@').next()?.rsplit('/').next()?;
    name.split_once(':').map(|(_, tag)| tag)
}
