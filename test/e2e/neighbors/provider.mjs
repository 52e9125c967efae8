// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Runs oidc-provider with one client, and with its own pages for the login. Each person is in the group qa.
//
//   node provider.mjs ISSUER REDIRECT_ADDRESS DIRECTORY_OF_CERTIFICATES
import {readFileSync} from 'node:fs';
import {createServer} from 'node:https';
import Provider from 'oidc-provider';

const [issuer, redirect, certificates] = process.argv.slice(2);
const provider = new Provider(issuer, {
  clients: [{client_id: 'countersign', client_secret: 'only-for-tests', redirect_uris: [redirect]}],
  claims: {email: ['email', 'email_verified'], profile: ['groups']},
  conformIdTokenClaims: false, // the API server reads the claims only from the ID token
  findAccount: (_, email) => ({accountId: email, claims: () => ({sub: email, email, email_verified: true, groups: ['qa']})}),
});
const {hostname, port} = new URL(issuer);
const tls = {cert: readFileSync(`${certificates}/tls.crt`), key: readFileSync(`${certificates}/tls.key`)};
createServer(tls, provider.callback()).listen(port, hostname);
