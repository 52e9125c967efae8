// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package command defines the commands of kubectl countersign. A command reads objects
// from the cluster, and package view turns them into a report. Votes and requests are
// annotations on the Release, so plain kubectl can send them too.
//
// For example, kubectl countersign status shop reads the Release, its Deployments and
// its Services, and prints the report of view.StatusOf. The command web serves
// package pages on 127.0.0.1.
package command
