name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  RUSTUP_TOOLCHAIN: 1.100.1
  CARGO_INCREMENTAL: "0"

defaults:
  run:
    shell: bash

jobs:
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # A test of the chart compares appVersion with Cargo.toml.
      - name: Compare the tag with the chart
        run: |
          for field in version appVersion; do
            if ! grep -qxF "$field: ${GITHUB_REF_NAME#v}" charts/zonewise/Chart.yaml; then
              echo "::error::$field in Chart.yaml differs from the tag $GITHUB_REF_NAME: update it and tag again"
              exit 1
            fi
          done

  ci:
    needs: version
    uses: ./.github/workflows/ci.yaml

  release-check:
    needs: version
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27.5"
          cache-dependency-path: "**/go.sum"
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      # The builds take about as much disk as a runner guarantees, 14 GB.
      - run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      # The traffic tests need root to create network namespaces.
      - run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" make release-check

  packages:
    needs: [ci, release-check]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    env:
      ADDRESS_OF_ZONEWISE: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.ref_name }}
    permissions:
      contents: read
      packages: write
      # cosign signs with the workflow's identity.
      id-token: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: docker/setup-buildx-action@d7f5e7f509e45cec5c76c4d5afdd7de93d0b3df5 # v4.1.0
        id: buildx
      - uses: azure/setup-helm@dda3372f752e03dde6b3237bc9431cdc2f7a02a2 # v5.0.0
        with:
          version: v4.3.3
      - uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2
      # helm and cosign use docker's credentials.
      - uses: docker/login-action@650006c6eb7dba73a995cc03b0b2d7f5ca915bee # v4.2.0
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - name: Push and sign the image, with SBOM and provenance
        env:
          BUILDX_BUILDER: ${{ steps.buildx.outputs.name }}
          PLATFORMS: linux/amd64,linux/arm64
          SOURCE: ${{ github.server_url }}/${{ github.repository }}
          IMAGE_ARGS: --push --sbom=true --provenance=mode=max --metadata-file=image.json
        run: |
          export IMAGE="ghcr.io/${GITHUB_REPOSITORY,,}"
          export IMAGE_ARGS="$IMAGE_ARGS --build-arg=ADDRESS_OF_ZONEWISE=$ADDRESS_OF_ZONEWISE"
          make image
          digest=$(jq -r '."containerimage.digest"' image.json)
          cosign sign --yes "$IMAGE@$digest"
          echo "PUBLISHED_IMAGE=$IMAGE:${GITHUB_REF_NAME#v}@$digest" >>"$GITHUB_ENV"
      - name: Push and sign the chart
        run: |
          charts="ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
          .ci/package-chart "$PUBLISHED_IMAGE" . "$ADDRESS_OF_ZONEWISE"
          helm push "zonewise-${GITHUB_REF_NAME#v}.tgz" "oci://$charts" 2>&1 | tee push.log
          cosign sign --yes "$charts/zonewise@$(sed -n 's/^Digest: //p' push.log)"

  release:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: cli-*
          merge-multiple: true
          path: dist
      - name: Publish the archives, their checksums and the krew manifest
        working-directory: dist
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          sha256sum zonewise-*.tar.gz >checksums.txt
          ../.github/krew-manifest "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" "$GITHUB_REF_NAME" <checksums.txt >zonewise.yaml
          prerelease=false
          [[ $GITHUB_REF_NAME != *-* ]] || prerelease=true
          gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes --prerelease="$prerelease" ./*
