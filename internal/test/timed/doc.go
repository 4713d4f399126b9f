// Package timed plays the game of docs/games/prediction.md, to test how positions are stamped and rewound. It has only
// tests.
package timed
