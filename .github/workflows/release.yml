# Publishes a version tag: the archive, the Debian package and their checksums as a release, and the container image.
# CONTRIBUTING.md, "Making a release", lists the repository's variables and its secret.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions: {}

concurrency: release-${{ github.ref }}

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    permissions:
      contents: write # To create the release.
    env:
      IMAGE: ${{ vars.IMAGE }}
      REGISTRY_USER: ${{ vars.REGISTRY_USER }}
    steps:
      - name: Check the settings before the long build
        env:
          HAS_PASSWORD: ${{ secrets.REGISTRY_PASSWORD != '' }}
        run: |
          [[ $IMAGE == */* && -n $REGISTRY_USER && $HAS_PASSWORD == true ]] && exit
          echo "::error::Set the variables IMAGE (HOST/NAME) and REGISTRY_USER, and the secret REGISTRY_PASSWORD."
          exit 1

      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false

      # The runner's glibc is newer than the image's. The container also keeps build scripts away from the later steps.
      - name: Build
        env:
          DEB_MAINTAINER: ${{ vars.DEB_MAINTAINER }}
        run: config/deploy/release --tag "$GITHUB_REF_NAME" --in-container --image "$IMAGE:${GITHUB_REF_NAME#v}" dist

      - name: Push the image
        env:
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          trap 'docker logout "${IMAGE%%/*}"' EXIT
          docker login --username "$REGISTRY_USER" --password-stdin "${IMAGE%%/*}" <<<"$REGISTRY_PASSWORD"
          docker push "$IMAGE:${GITHUB_REF_NAME#v}"

      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          changelog=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --title "Onsale ${GITHUB_REF_NAME#v}" \
            --notes "Read the [changelog]($changelog) before you upgrade. The image is \`$IMAGE:${GITHUB_REF_NAME#v}\`."
