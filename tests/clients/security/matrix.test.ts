// Each client of the matrix gets the result that Apache Kafka gives it, which `npm run test:long security` verifies.
import { writeFileSync } from 'node:fs'
import { startBroker, type TestBroker, tempDir } from '@streambus/testkit'
import { parseBootstrap } from '@streambus/wire-client'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { listenerSettings, probe } from './configuration.ts'
import { encodeStore } from './keystores.ts'
import { createMatrix, SCRAM_USERS } from './matrix.ts'

const directory = tempDir('matrix')
const matrix = await createMatrix(directory.path, (file, content) => writeFileSync(file, encodeStore(content)))
let broker: TestBroker

beforeAll(async () => {
  const users = `${directory.path}/users`
  writeFileSync(users, SCRAM_USERS.join('\n'))
  const listeners = listenerSettings(matrix.configurations)
  broker = await startBroker({ config: { ...matrix.global, ...listeners, 'scram.users.file': users } })
}, 60_000)
afterAll(async () => {
  await broker?.stop()
  matrix.close()
  directory.remove()
})

test.each(matrix.configurations.map((each, at) => ({ ...each, at })))('$title', async ({ clients, at }) => {
  const port = parseBootstrap(broker.bootstrap)[at]?.port ?? 0
  for (const [title, security, expected] of clients) expect.soft(await probe(port, security), title).toBe(expected)
})

test('every keystore and truststore has its expiry metric', async () => {
  const metrics = await broker.registry.metrics()
  const series = metrics.match(/^streambus_tls_certificate_expiry_timestamp_seconds\{.* [1-9]/gm)
  expect(series).toHaveLength(2 * matrix.configurations.filter(({ protocol }) => protocol.endsWith('SSL')).length)
})
