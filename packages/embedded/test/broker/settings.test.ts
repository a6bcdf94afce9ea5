import { once } from 'node:events'
import net from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { applicationConfig, requireNewPortsFree } from '../../src/broker/settings.ts'

test.each(['admin.listener', 'http.listener', 'schema.registry.listener'])(
  'a taken port of %s prevents a handover, unless the running broker has it or may have it',
  async name => {
    const server = net.createServer(socket => socket.destroy()).listen(0, '127.0.0.1')
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    const { port } = server.address() as net.AddressInfo
    const settings = { port: null, adminPort: null, config: { [name]: `127.0.0.1:${port}` }, variables: {} }
    const config = await applicationConfig({ dataDir: '/data', settings, restartPorts: null })
    const check = (record: { boundPorts?: number[] }): Promise<void> =>
      requireNewPortsFree({ settings }, config, { ports: { kafka: 1, admin: 2 }, ...record })
    await expect(check({ boundPorts: [1, 2] })).rejects.toThrow(`free it, or change the option config['${name}']`)
    await check({ boundPorts: [1, 2, port] })
    await check({})
  }
)
