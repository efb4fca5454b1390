# Pushing a tag such as v0.6.0 publishes the image, the chart and the clients. See docs/internals/release.md for the
# steps before that.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  publish:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write # to create the GitHub release
      packages: write
      id-token: write # to sign with this workflow's identity
      attestations: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, cache: npm }
      - name: Determine the version and artifact names
        run: |
          version=${GITHUB_REF_NAME#v}
          test "$version" = "$(jq -r .version package.json)"
          owner=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}
          echo "VERSION=$version" >>"$GITHUB_ENV"
          echo "IMAGE=$owner/tenure" >>"$GITHUB_ENV"
          echo "CHARTS=$owner/charts" >>"$GITHUB_ENV"
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - uses: sigstore/cosign-installer@v3

      - uses: docker/setup-buildx-action@v3
      - uses: docker/build-push-action@v6
        id: image
        with:
          push: true
          platforms: linux/amd64,linux/arm64
          tags: ${{ env.IMAGE }}:${{ env.VERSION }}
          build-args: |
            VERSION=${{ env.VERSION }}
            REVISION=${{ github.sha }}
          sbom: true
          provenance: mode=max
      - run: cosign sign --yes --recursive "$IMAGE@$DIGEST"
        env: { DIGEST: "${{ steps.image.outputs.digest }}" }

      - name: Publish the charts
        id: chart
        run: |
          sed -i "s|^  repository: tenure$|  repository: $IMAGE|" charts/tenure/values.yaml
          grep -qF "repository: $IMAGE" charts/tenure/values.yaml
          helm package charts/tenure charts/tenure-inject
          helm push "tenure-inject-$VERSION.tgz" "oci://$CHARTS"
          helm push "tenure-$VERSION.tgz" "oci://$CHARTS" 2>&1 | tee push.log
          echo "digest=$(sed -n 's|^Digest: ||p' push.log)" >>"$GITHUB_OUTPUT"
      - run: cosign sign --yes "$CHARTS/tenure@$DIGEST"
        env: { DIGEST: "${{ steps.chart.outputs.digest }}" }
      - uses: actions/attest-build-provenance@v3
        with:
          subject-name: ${{ env.CHARTS }}/tenure
          subject-digest: ${{ steps.chart.outputs.digest }}
          push-to-registry: true

      - name: Build the client packages and tag the Go modules
        run: |
          npm ci
          node scripts/release/packages.ts "https://github.com/$GITHUB_REPOSITORY"
          node scripts/release/go-tags.ts "github.com/$GITHUB_REPOSITORY" | xargs git push origin
      - uses: actions/attest-build-provenance@v3
        with: { subject-path: dist/packages/* }
      # Each registry needs an account. The packages are attached to the GitHub release in any case.
      - name: Publish to npm
        if: vars.PUBLISH_NPM == 'true'
        run: npm publish --provenance --access public dist/packages/*.tgz
      - name: Select the files for PyPI
        run: mkdir dist/pypi && cp dist/packages/*.whl dist/packages/*.tar.gz dist/pypi
      - uses: pypa/gh-action-pypi-publish@release/v1
        if: vars.PUBLISH_PYPI == 'true'
        with: { packages-dir: dist/pypi }
      - name: Sign and publish to Maven Central
        if: vars.PUBLISH_MAVEN == 'true'
        run: |
          gpg --batch --import <<<"$KEY"
          mkdir dist/maven && cd dist/maven
          jar --extract --file "../packages/tenure-java-$VERSION.zip"
          find . -name '*.jar' -o -name '*.pom' | xargs -n 1 gpg --batch --armor --detach-sign
          jar --create --no-manifest --file ../maven.zip .
          curl --fail-with-body -H "Authorization: Bearer $TOKEN" -F bundle=@../maven.zip \
            "https://central.sonatype.com/api/v1/publisher/upload?publishingType=AUTOMATIC"
        env: { KEY: "${{ secrets.MAVEN_KEY }}", TOKEN: "${{ secrets.MAVEN_TOKEN }}" }

      - name: Create the GitHub release from the changelog
        run: |
          awk -v heading="## $VERSION " 'index($0, "## ") == 1 { on = index($0, heading) == 1; next } on' CHANGELOG.md >notes.md
          test -s notes.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "$VERSION" --notes-file notes.md dist/packages/*
        env: { GH_TOKEN: "${{ github.token }}" }
