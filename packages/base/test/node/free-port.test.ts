import { expect, test } from 'vitest'
import { freePort } from '../../src/node/free-port.ts'

test('a port is not offered again while its broker may still be starting', async () => {
  const ports = new Set<number>()
  for (let count = 0; count < 250; count++) ports.add(await freePort())
  expect(ports.size).toBe(250)
})

test('ports are distinct, and below the ephemeral ranges of Linux, macOS and Windows', async () => {
  const ports = await Promise.all(Array.from({ length: 20 }, () => freePort([1, 100])))
  expect(new Set(ports.flatMap(port => [port, port + 1, port + 100])).size).toBe(60)
  expect(Math.max(...ports) + 100).toBeLessThan(32_768)
})
