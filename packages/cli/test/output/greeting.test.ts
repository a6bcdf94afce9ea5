import { fileURLToPath } from 'node:url'
import { loadConfig } from '@streambus/broker/config'
import { expect, test } from 'vitest'
import { greeting } from '../../src/output/greeting.ts'

const CLONE = fileURLToPath(new URL('../../../..', import.meta.url))

async function greet(flags: Record<string, string>, workingDirectory = CLONE): Promise<string> {
  const config = await loadConfig({ flags })
  return greeting({ config, admin: config.adminListener, workingDirectory }).join('\n')
}

test('in a clone, names the console, the example and the tutorial', async () => {
  expect(await greet({})).toMatch(/Console +http:\/\/127\.0\.0\.1:8080\n.*npm run example.*\n.*docs\/TUTORIAL\.md/)
})

test('outside a clone, names neither the example nor the tutorial', async () => {
  const text = await greet({}, import.meta.dirname)
  expect(text).toContain('connect a Kafka client')
  expect(text).not.toMatch(/npm|TUTORIAL/)
})

test.each([{ listeners: 'PLAINTEXT://127.0.0.1:19092' }, { listeners: 'PLAINTEXT://127.0.0.2:9092' }])(
  'does not suggest the example if it cannot connect: %j',
  async flags => expect(await greet(flags)).not.toContain('npm run example')
)

test('names a console address that a browser can open, or none', async () => {
  expect(await greet({ 'admin.listener': '0.0.0.0:8088' })).toContain('http://localhost:8088')
  expect(await greet({ 'admin.listener': '[::1]:8088' })).toContain('http://[::1]:8088')
  expect(await greet({ 'admin.listener': 'none' })).not.toContain('Console')
})
