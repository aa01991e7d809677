# CONTRIBUTING.md lists the repository's variables and secrets.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  # The build runs other people's code, so this job has no secret and no right to write.
  pack:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - name: Compare the tag with package.json
        run: |
          version=$(node --print "require('./package.json').version")
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::the tag is $GITHUB_REF_NAME, but package.json has version $version; tag with npm version"
            exit 1
          fi
      - run: npm ci
      - run: npm run build
      # npm's provenance needs the repository. It is added after the build, which would otherwise count as dirty.
      - name: Pack
        run: |
          url="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
          npm pkg set repository.type=git repository.url="git+$url.git" homepage="$url" bugs.url="$url/issues"
          npm pack --ignore-scripts
      - run: .github/scripts/check-package paws-top-*.tgz
      - uses: actions/upload-artifact@v6
        with:
          name: package
          path: paws-top-*.tgz
          if-no-files-found: error

  github:
    needs: [ci, pack]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: package
      - uses: actions/attest-build-provenance@v3
        with:
          subject-path: paws-top-*.tgz
      - run: gh release create "$GITHUB_REF_NAME" paws-top-*.tgz --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes
        env:
          GH_TOKEN: ${{ github.token }}

  npm:
    needs: [ci, pack]
    if: vars.NPM_REGISTRY != ''
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: package
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          registry-url: ${{ vars.NPM_REGISTRY }}
      - run: npm publish ./paws-top-*.tgz --provenance --access public
        env:
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}

  # The images of the included stack on Kubernetes, and nettools for partitions.
  images:
    needs: [ci, pack]
    if: vars.IMAGE_PREFIX != ''
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      id-token: write
      attestations: write
    strategy:
      fail-fast: false
      matrix:
        target: [etcd, patroni, redis, backend, nettools]
    env:
      IMAGE: ${{ vars.IMAGE_PREFIX }}/${{ matrix.target }}
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: package
      - name: Unpack the build context
        id: unpack
        run: |
          tar --extract --file paws-top-*.tgz
          echo "registry=${IMAGE%%/*}" >> "$GITHUB_OUTPUT"
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      - uses: docker/login-action@v4
        with:
          registry: ${{ steps.unpack.outputs.registry }}
          username: ${{ vars.IMAGE_USER }}
          password: ${{ secrets.IMAGE_PASSWORD }}
      - uses: docker/build-push-action@v7
        id: build
        with:
          context: package/compose
          target: ${{ matrix.target }}
          platforms: linux/amd64,linux/arm64
          push: true
          # With PAWS_IMAGE_PREFIX, paws-top pulls `latest`.
          tags: |
            ${{ env.IMAGE }}:${{ github.ref_name }}
            ${{ env.IMAGE }}:latest
      - uses: actions/attest-build-provenance@v3
        with:
          subject-name: ${{ env.IMAGE }}
          subject-digest: ${{ steps.build.outputs.digest }}
          push-to-registry: true
