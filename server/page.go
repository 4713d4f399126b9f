package server

import (
	"fmt"
	"log/slog"
	"net/http"

	"github.com/otpd/otpd/internal/web/static"
)

// pageWrapper is the type of Game.WrapPage.
type pageWrapper func(files http.Handler) http.Handler

func (wrap pageWrapper) around(files http.Handler) (http.Handler, error) {
	page := wrap(files)
	if page == nil {
		return nil, fmt.Errorf("the game's WrapPage has returned nil instead of a handler: %w", ErrConfig)
	}
	return page, nil
}

// pageHandler returns what a whole server serves as the game's page, or nil if there is none.
func (g Game) pageHandler(log *slog.Logger) (http.Handler, error) {
	if g.Page == nil {
		return nil, nil
	}

	files := static.New(g.Page, log)
	if g.WrapPage == nil {
		return files, nil
	}

	page, err := pageWrapper(g.WrapPage).around(files)
	if err != nil {
		return nil, err
	}
	return static.Wrapped{Handler: page, Files: files}, nil
}
