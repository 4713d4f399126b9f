# docker build -t otpd -f deploy/Dockerfile .
FROM golang:1.27 AS build
WORKDIR /src
COPY . .
# The caches outlast a build, so the next one compiles only what has changed.
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    make build

# Alpine has wget, with which compose.yaml asks for the health.
FROM alpine:3.22
RUN adduser -D -u 7199 otpd && install -d -o otpd /data
COPY --from=build /src/bin/otpd /usr/local/bin/otpd
USER otpd
VOLUME /data
ENV OTPD_DATA=/data OTPD_LISTEN=:7198
ENTRYPOINT ["otpd"]
CMD ["run"]
