import { expect, test } from 'vitest'
import { memberHost } from '../../src/security/session.ts'

test.each([
  ['127.0.0.1', '/127.0.0.1'],
  ['::ffff:10.0.0.9', '/10.0.0.9'],
  ['::1', '/::1'],
  ['fe80::1%eth0', '/fe80::1%eth0']
])('the member address %s is reported as %s', (clientHost, reported) => {
  expect(memberHost(clientHost)).toBe(reported)
})
