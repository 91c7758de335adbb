package signin

import (
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"strings"
)

// The pages that users see during sign-in. They load no resources, and run only the script that the header allows.
const (
	pageHead = `<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>Weir: sign in</title>
<style nonce="{nonce}">:root{color-scheme:light dark}body{font:16px/1.5 system-ui,sans-serif;max-width:34rem;margin:20vh auto;padding:0 1rem}code{display:block;overflow-wrap:anywhere;padding:.75rem;border:1px solid #8888;border-radius:6px;user-select:all}</style>
<h1>{title}</h1>`
	refusedPage = `<p>{text}</p><p><a href="/console/">Back to the console</a></p>`
	codePage    = `<p>Paste this code into the terminal where <b>weir login</b> is running:</p><code>{text}</code>`
	enterPage   = `<script nonce="{nonce}">sessionStorage.setItem('weir-token', {js text}); location.replace({js to})</script>`
)

type page struct{ Nonce, Title, Text, To string }

// placeholders returns the page's values, escaped for HTML or for a script. ADR 192 explains why pages are not templates.
func (p page) placeholders() *strings.Replacer {
	return strings.NewReplacer(
		"{nonce}", html.EscapeString(p.Nonce), "{title}", html.EscapeString(p.Title), "{text}", html.EscapeString(p.Text),
		"{js text}", scriptString(p.Text), "{js to}", scriptString(p.To),
	)
}

// scriptString returns a JavaScript literal without angle brackets, so that it cannot end its script element.
func scriptString(s string) string {
	literal, _ := json.Marshal(s) // a string cannot fail
	return string(literal)
}

func show(w http.ResponseWriter, status int, body string, p page) {
	p.Nonce = random()
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", fmt.Sprintf("default-src 'none'; script-src 'nonce-%s'; style-src 'nonce-%s'; base-uri 'none'; frame-ancestors 'none'", p.Nonce, p.Nonce))
	w.WriteHeader(status)
	_, _ = p.placeholders().WriteString(w, pageHead+body) // fails only if the client has disconnected
}

func (h *Handler) refuse(w http.ResponseWriter, status int, err error) {
	show(w, status, refusedPage, page{Title: "You are not signed in", Text: err.Error()})
}

// enter stores the token for the console, and redirects to the console.
func enter(w http.ResponseWriter, token, to string) {
	show(w, http.StatusOK, enterPage, page{Title: "Signed in", Text: token, To: to})
}

func showCode(w http.ResponseWriter, code string) {
	show(w, http.StatusOK, codePage, page{Title: "Almost done", Text: code})
}
