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
    CGO_ENABLED=0 go build -tags timetzdata -o /server .

FROM alpine:3.24
# For backups of PostgreSQL 13 to 18. A game on SQLite does not need this line.
RUN apk add --no-cache postgresql16-client postgresql17-client postgresql18-client
RUN adduser -D game && install -d -o game /data
# Render's SSH needs the folder ~/.ssh, and an account that is not locked. No password matches *.
RUN install -d -m 0700 -o game /home/game/.ssh && sed -i 's/^game:!/game:*/' /etc/shadow
COPY --from=build /server /usr/local/bin/server
COPY otpd.yaml /etc/otpd/otpd.yaml
USER game
VOLUME /data
ENV OTPD_DATA=/data OTPD_LISTEN=:443 OTPD_MIGRATE=auto
ENTRYPOINT ["server"]
