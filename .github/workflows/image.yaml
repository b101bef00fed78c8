# Builds the image for amd64 and arm64. A tag such as v1.2.3 also publishes it to the registry of the repository.
name: image

on:
  push:
    branches: [main]
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read
  packages: write

jobs:
  build:
    strategy:
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Build
        run: |
          docker build --file deploy/docker/Dockerfile --tag flamestore \
            --build-arg FLAMESTORE_REVISION="$GITHUB_SHA" --build-arg FLAMESTORE_BRANCH="$GITHUB_REF_NAME" \
            --build-arg SOURCE_DATE_EPOCH="$(git log -1 --format=%ct)" .
      - name: Push and query a profile
        run: |
          docker run --detach --name server flamestore
          timeout 120 sh -c 'until docker exec server flamectl ready; do sleep 1; done'
          echo 'main;work 3' | docker exec --interactive server flamectl push - --service demo
          docker exec server flamectl query demo -o collapsed | grep 'main;work'
      - name: Publish
        if: github.ref_type == 'tag'
        env:
          ARCH: ${{ matrix.arch }}
          TOKEN: ${{ github.token }}
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          docker tag flamestore "$image-$ARCH"
          docker push "$image-$ARCH"

  manifest:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    steps:
      - name: Publish one tag for both architectures
        env:
          TOKEN: ${{ github.token }}
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
