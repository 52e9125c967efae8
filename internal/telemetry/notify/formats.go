// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/summary"
	"github.com/countersign/countersign/internal/text/wording"
)

// chatText is a message before it gets the format of a vendor.
//
// Authors write much of it. Both formats have elements for literal text, in which the vendors parse neither mentions nor links.
// Nothing of an author is ever in another element. The members of a channel need no right to read the namespace, so the message
// names the changed settings without their values.
type chatText struct {
	headline string
	// paragraphs consist of lines.
	paragraphs [][]chatLine
	// action is the text for the link. Without a link, the last line has a command instead.
	action, link string
}

// chatLine has a bold label, and then a text. Each can be empty.
type chatLine struct{ label, text string }

// These limits keep a message within those of both vendors.
const (
	maxChatLines      = 8
	maxChatLineLength = 400
)

// composeText returns the message for some news. found is nil if their summary is unknown.
func composeText(rel *v1alpha2.Release, n news, found *summary.Summary) chatText {
	found = cmp.Or(found, &summary.Summary{Title: rel.Name})
	text := chatText{
		headline: toChatLine(fmt.Sprintf("%s: %s in %s", n.headline, found.Title, rel.Namespace)),
		action:   n.action,
		link:     rel.Status.URL,
	}

	var detail, warnings, answers, changes, command []chatLine
	if n.detail != "" {
		detail = []chatLine{{text: n.detail}}
	}
	for _, warning := range found.Warnings {
		warnings = append(warnings, chatLine{label: "⚠ " + warning})
	}
	for _, answer := range found.Answers {
		answers = append(answers, chatLine{answer.Question + ":", answer.Text})
	}
	for _, row := range found.RowsWithoutValues() {
		changes = append(changes, chatLine{text: "• " + row.Label() + ": " + row.Values()})
	}
	if text.link == "" {
		command = []chatLine{{n.action + ":", wording.PluginCommand(rel, n.verb, n.flags...)}}
	}
	for _, lines := range [][]chatLine{detail, warnings, answers, changes, command} {
		text.addParagraph(lines)
	}
	return text
}

func (t *chatText) addParagraph(lines []chatLine) {
	if len(lines) > maxChatLines {
		lines = append(lines[:maxChatLines], chatLine{text: "… and more"})
	}
	for i, line := range lines {
		lines[i] = chatLine{toChatLine(line.label), toChatLine(line.text)}
	}
	if len(lines) > 0 {
		t.paragraphs = append(t.paragraphs, lines)
	}
}

func toChatLine(text string) string {
	return wording.Shorten(strings.ReplaceAll(wording.Reveal(text), "\n", `\n`), maxChatLineLength)
}

// object is a JSON object.
type object = map[string]any

// forSlack returns the body for an incoming webhook, in Block Kit.
func (t chatText) forSlack() object {
	literal := func(text string, bold bool) object {
		return object{"type": "text", "text": text, "style": object{"bold": bold}}
	}
	block := func(elements ...object) object {
		return object{"type": "rich_text", "elements": []object{{"type": "rich_text_section", "elements": elements}}}
	}

	blocks := []object{block(literal(t.headline, true))}
	for _, lines := range t.paragraphs {
		var elements []object
		for i, line := range lines {
			if i > 0 {
				elements = append(elements, literal("\n", false))
			}
			elements = append(elements, line.toElements(literal)...)
		}
		blocks = append(blocks, block(elements...))
	}
	if t.link != "" {
		blocks = append(blocks, block(object{"type": "link", "url": t.link, "text": t.action}))
	}

	// A phone shows the field text in its notification. Slack parses <!channel> there, unless it is escaped.
	escape := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace
	return object{"text": escape(t.headline), "blocks": blocks, "unfurl_links": false, "unfurl_media": false}
}

// forTeams returns the body for a workflow with the trigger "When a Teams webhook request is received", with an Adaptive Card.
func (t chatText) forTeams() object {
	literal := func(text string, bold bool) object { // a TextBlock would parse Markdown
		weight := "Default"
		if bold {
			weight = "Bolder"
		}
		return object{"type": "TextRun", "text": text, "weight": weight}
	}

	body := []object{{"type": "RichTextBlock", "inlines": []object{literal(t.headline, true)}}}
	for _, lines := range t.paragraphs {
		spacing := "Default"
		for _, line := range lines {
			body = append(body, object{"type": "RichTextBlock", "spacing": spacing, "inlines": line.toElements(literal)})
			spacing = "None"
		}
	}
	card := object{"type": "AdaptiveCard", "version": "1.4", "body": body}
	if t.link != "" {
		card["actions"] = []object{{"type": "Action.OpenUrl", "title": t.action, "url": t.link}}
	}
	return object{"type": "message", "attachments": []object{{"contentType": "application/vnd.microsoft.card.adaptive", "content": card}}}
}

// toElements returns the label and the text of a line in a vendor's format. Slack rejects an empty element.
func (l chatLine) toElements(literal func(text string, bold bool) object) (elements []object) {
	if l.label != "" {
		elements = append(elements, literal(l.label+" ", true))
	}
	if l.text != "" {
		elements = append(elements, literal(l.text, false))
	}
	return elements
}
