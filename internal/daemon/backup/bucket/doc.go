// Package bucket keeps encrypted copies of backups in a bucket of S3, or of a service with the same API.
//
// An object is a backup's file, encrypted by age (https://age-encryption.org/v1) for a public key. The server never
// needs the secret key, except during a restore. The bucket has no index: an object's name says all that is needed to
// list, choose and remove backups.
//
//	PREFIX/TIME-WORLD-auto.backup.age   a regular backup, which a daemon of that world may remove
//	PREFIX/TIME-WORLD.backup.age        a backup of otpd backup
//	PREFIX/TIME-WORLD_NAME.backup.age   a backup whose file an operator has named
//
// WORLD is the end of the world's id. An object appears only when its upload is complete.
package bucket
