// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command voter opens the page of a Release in Chromium, signs in at oidc-provider, and approves. Its arguments are that address
// and a login. It is a program of its own, so that it can run inside the cluster's network.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/chromedp/chromedp"
)

func main() {
	if err := vote(os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func vote(address, login string) error {
	browser, quit := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.IgnoreCertErrors, chromedp.DisableGPU, chromedp.Flag("no-proxy-server", true))...)
	defer quit()
	tab, closeTab := chromedp.NewContext(browser)
	defer closeTab()
	if err := chromedp.Do(tab); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(tab, time.Minute)
	defer cancel()
	if err := signInAndApprove(ctx, address, login); err != nil {
		text, _ := chromedp.Run(tab, chromedp.Evaluate[string]("location + document.body.innerText")) // it only explains the error
		return fmt.Errorf("%w on this page:\n%s", err, text)
	}
	return nil
}

// signInAndApprove lets each page load before it looks for an element. Otherwise chromedp can find one that is gone when it clicks.
func signInAndApprove(ctx context.Context, address, login string) error {
	for _, steps := range [][]chromedp.Action[chromedp.Void]{
		{chromedp.Navigate(address)},
		{
			chromedp.SendKeys(chromedp.CSS("[name=login]"), login),
			chromedp.SendKeys(chromedp.CSS("[name=password]"), "any"),
			chromedp.Click(chromedp.CSS("[value=login] ~ button")),
		},
		{chromedp.Click(chromedp.CSS("[value=consent] ~ button"))},
		{chromedp.Click(chromedp.CSS("#approve"))},
	} {
		if _, err := chromedp.RunResponse(ctx, steps...); err != nil {
			return err
		}
	}
	return chromedp.Do(ctx, chromedp.WaitReady(chromedp.CSS("#withdraw")))
}
