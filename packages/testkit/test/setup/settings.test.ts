import { expect, test } from 'vitest'
import { configuredPorts, withBoundPorts, withFreePorts } from '../../src/setup/settings.ts'

test('the ports of all listeners are found', () => {
  const settings = {
    listeners: 'A://127.0.0.1:19092 , B://[::1]:29092',
    'admin.listener': 'https://:18080/',
    'schema.registry.listener': 18_081,
    'http.listener': 'none',
    'cluster.listener': 'localhost:19093',
    'cluster.join': 'localhost:19094'
  }
  expect(configuredPorts(settings)).toEqual([19_092, 29_092, 18_080, 18_081, 19_093])
})

test.each(['', ':', 'http://', 'http://:', 'localhost:', '[::1]:', 'http://10.0.0.10:'])(
  'the port after %j is found, and replaced only if it is 0',
  async prefix => {
    const fixed = { 'admin.listener': `${prefix}18080` }
    expect(configuredPorts(fixed)).toEqual([18_080])
    const [unchanged, chosen = {}] = await withFreePorts([fixed, { 'admin.listener': `${prefix}0` }])
    expect(unchanged).toEqual(fixed)
    const [port] = configuredPorts(chosen)
    expect(port).toBeGreaterThan(0)
    expect(chosen).toEqual({ 'admin.listener': `${prefix}${port}` })
  }
)

test('a controller listener does not take the bound port of a client listener', () => {
  const settings = { listeners: 'controller://:0,A://:0/', 'controller.listener.names': 'CONTROLLER' }
  const bound = { kafka: [{ host: '', port: 7 }], admin: null, schemaRegistry: null, http: null, logDirs: [] }
  expect(withBoundPorts(settings, bound)['listeners']).toBe('controller://:0,A://:7')
})

test('no broker is given a port that the settings of a broker name', async () => {
  // Half of the range of free ports, so that 40 unchecked choices would almost certainly hit one.
  const named = Array.from({ length: 10_000 }, (_, index) => 10_000 + 2 * index)
  const first = { listeners: named.map(port => `L${port}://127.0.0.1:${port}`).join() }
  const [unchanged, ...others] = await withFreePorts([first, ...Array(40).fill({ 'admin.listener': '127.0.0.1:0' })])
  expect(unchanged).toEqual(first)
  expect(others.flatMap(configuredPorts).map(port => port % 2)).toEqual(Array(40).fill(1))
})
