# docker build -t otpd -f deploy/Dockerfile .
FROM golang:1.27 AS build
WORKDIR /src
COPY . .
# The caches outlast a build, so the next one compiles only what has changed.
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    make build

# Alpine has wget, with which compose.yaml asks for the health.
FROM alpine:3.24
# For backups of PostgreSQL 13 to 18.
RUN apk add --no-cache postgresql16-client postgresql17-client postgresql18-client
RUN adduser -D -u 7199 otpd && install -d -o otpd /data
# Render's SSH needs the folder ~/.ssh, and an account that is not locked. No password matches *.
RUN install -d -m 0700 -o otpd /home/otpd/.ssh && sed -i 's/^otpd:!/otpd:*/' /etc/shadow
COPY --from=build /src/bin/otpd /usr/local/bin/otpd
USER otpd
VOLUME /data
ENV OTPD_DATA=/data OTPD_LISTEN=:7198
ENTRYPOINT ["otpd"]
CMD ["run"]
