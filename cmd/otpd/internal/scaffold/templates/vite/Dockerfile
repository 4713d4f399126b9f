# go mod vendor    (the build cannot reach your clone of otpd)
# docker build -t mygame .
# docker run -p 443:443 -p 443:443/udp -v mygame:/data mygame --domain play.example.com
FROM node:26 AS web
WORKDIR /src
COPY package*.json ./
COPY gen/client gen/client
RUN --mount=type=cache,target=/root/.npm npm install
COPY . .
RUN npm run build -- --base=./

FROM golang:1.27 AS build
WORKDIR /src
COPY . .
COPY --from=web /src/page page
# The caches outlast a build, so the next one compiles only what has changed.
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    CGO_ENABLED=0 go build -o /server .

FROM alpine:3.22
RUN adduser -D game && install -d -o game /data
COPY --from=build /server /usr/local/bin/server
COPY otpd.yaml /etc/otpd/otpd.yaml
USER game
VOLUME /data
ENV OTPD_DATA=/data OTPD_LISTEN=:443 OTPD_MIGRATE=auto
ENTRYPOINT ["server"]
