import type { IncomingMessage } from 'node:http'
import { expect, test } from 'vitest'
import { trustOf } from '../../src/http/access.ts'

const NO_TOKENS = { isConfigured: false, accepts: () => false }

test.each([
  ['a local browser', '1.1', {}, 'trusted'],
  ['a proxy with a forwarding header', '1.1', { 'x-forwarded-for': '192.0.2.7' }, 'only-local'],
  ["nginx's defaults", '1.0', {}, 'only-local']
])('without tokens, %s', (_, httpVersion, headers, trust) => {
  const request = {
    httpVersion,
    headers: { host: '127.0.0.1:8080', ...headers },
    socket: { remoteAddress: '127.0.0.1' }
  }
  expect(trustOf(request as IncomingMessage, NO_TOKENS)).toBe(trust)
})
