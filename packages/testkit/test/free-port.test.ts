import { expect, test } from 'vitest'
import { freePort } from '../src/free-port.ts'

test('a port is not offered again while its broker may still be starting', async () => {
  const ports = new Set<number>()
  for (let count = 0; count < 250; count++) ports.add(await freePort())
  expect(ports.size).toBe(250)
})
