import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { checkedPorts, LOCAL_DEFAULTS } from './listed-ports.ts'

const ROOT = path.join(import.meta.dirname, '../../..')
const CLONE = path.join(ROOT, 'packages/cli/bin/streambus.js')
const IMAGE_DEFAULTS = `${readFileSync(path.join(ROOT, 'docker/defaults.yaml'), 'utf8').replaceAll(/:\d{4}/g, ':0')}\ncluster.listener: ':0'\n`
const OPEN = ['PLAINTEXT', 'CLUSTER', 'ADMIN', 'SCHEMA_REGISTRY'].map(name => `${name}: none, none`)
const SECURED = [
  'SASL_SSL: TLS, SASL (SCRAM-SHA-256, SCRAM-SHA-512)',
  'CLUSTER: TLS, cluster certificate',
  'ADMIN: TLS, password or token'
]

test.skipIf(process.platform !== 'linux').each([
  ['a clone', LOCAL_DEFAULTS, false],
  ["the image's defaults", IMAGE_DEFAULTS, false],
  ["the image's defaults with --secure", IMAGE_DEFAULTS, true]
])('the listed ports are the open ones for %s', async (_, defaults, isSecure) => {
  expect(await checkedPorts(CLONE, defaults, isSecure)).toEqual(isSecure ? SECURED : OPEN)
})
