# Builds and checks the archive, the image and the chart. For a tag vX.Y.Z, it also publishes them.
# The jobs that compile cannot write, and those that publish run no code of the repository.
name: release

on:
  push:
    branches: [main]
    tags: ["v*"]
  workflow_dispatch:

permissions: {}

defaults:
  run:
    # Adds pipefail.
    shell: bash

jobs:
  prepare:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Check the version, and write the notes
        if: github.ref_type == 'tag'
        run: |
          .ci/release check "$GITHUB_REF_NAME"
          mkdir out
          .ci/release notes "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" >out/notes.md
      - name: Package the chart
        run: .ci/release chart "ghcr.io/${GITHUB_REPOSITORY,,}" out
      - uses: actions/upload-artifact@v4
        if: github.ref_type == 'tag'
        with:
          name: chart-and-notes
          path: out
          if-no-files-found: error

  build:
    needs: prepare
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    permissions:
      contents: read
    env:
      ARCH: ${{ matrix.arch }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # The first stages of the Dockerfile run `cargo xtask dist` on Debian 12. On the runner itself, the programs would need its newer glibc.
      - name: Compile
        run: |
          docker build --file deploy/docker/Dockerfile --target build --tag flamestore-build \
            --build-arg FLAMESTORE_REVISION="$GITHUB_SHA" --build-arg FLAMESTORE_BRANCH="$GITHUB_REF_NAME" \
            --build-arg SOURCE_DATE_EPOCH="$(git log -1 --format=%ct)" .
          docker create --name compiled flamestore-build
          docker cp compiled:/src/target/dist dist
      - name: Check the archive
        run: |
          mkdir unpacked
          tar --extract --strip-components=1 --directory unpacked --file dist/flamestore-*.tar.gz
          .ci/release glibc unpacked/bin/*
          unpacked/bin/flamestore --version
      - name: Build the image
        run: docker build --tag "flamestore:$ARCH" dist/image
      - name: Push and query a profile
        run: |
          docker run --detach --name server "flamestore:$ARCH"
          timeout 120 sh -c 'until docker exec server flamectl ready; do sleep 1; done'
          echo 'main;work 3' | docker exec --interactive server flamectl push - --service demo
          docker exec server flamectl query demo -o collapsed | grep 'main;work'
      - name: Save the image
        if: github.ref_type == 'tag'
        run: docker save --output image.tar "flamestore:$ARCH"
      - uses: actions/upload-artifact@v4
        if: github.ref_type == 'tag'
        with:
          name: image-${{ matrix.arch }}
          path: image.tar
          if-no-files-found: error
      - uses: actions/upload-artifact@v4
        if: github.ref_type == 'tag'
        with:
          name: archive-${{ matrix.arch }}
          path: |
            dist/flamestore-*.tar.gz
            dist/SHA256SUMS
          if-no-files-found: error

  test:
    if: github.ref_type == 'tag'
    needs: prepare
    permissions:
      contents: read
    uses: ./.github/workflows/test.yaml

  registry:
    if: github.ref_type == 'tag'
    needs: [build, test]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      packages: write
    env:
      TOKEN: ${{ github.token }}
    steps:
      - uses: actions/download-artifact@v5
        with:
          pattern: image-*
      - uses: actions/download-artifact@v5
        with:
          name: chart-and-notes
      - name: Publish the image, with one tag for both architectures
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          for arch in amd64 arm64; do
            docker load --input "image-$arch/image.tar"
            docker tag "flamestore:$arch" "$image-$arch"
            docker push "$image-$arch"
          done
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
      - name: Publish the chart
        run: |
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm push "flamestore-${GITHUB_REF_NAME#v}.tgz" "oci://ghcr.io/${GITHUB_REPOSITORY,,}/charts"

  # Comes last, so that a release is announced only when its image and its chart exist.
  release:
    if: github.ref_type == 'tag'
    needs: registry
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          pattern: archive-*
      - uses: actions/download-artifact@v5
        with:
          name: chart-and-notes
      - name: Join the checksums
        run: |
          mv archive-*/flamestore-*.tar.gz .
          cat archive-amd64/SHA256SUMS archive-arm64/SHA256SUMS >SHA256SUMS
          sha256sum --check SHA256SUMS
      - name: Publish the archives
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag \
            --title "Flamestore ${GITHUB_REF_NAME#v}" --notes-file notes.md flamestore-*.tar.gz SHA256SUMS
