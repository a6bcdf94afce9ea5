import { describe, expect, test } from 'vitest'
import { parseDockerfile } from './dockerfile.ts'
import { readText } from './files.ts'
import { imageConfig } from './image-config.ts'
import { KAFKA_ENVIRONMENTS, SECRET } from './kafka-environments.ts'

const stages = parseDockerfile(readText('docker/Dockerfile'))

describe.each(KAFKA_ENVIRONMENTS)('$name', ({ services, volume, files, clients }) => {
  const mounted = { ...files, '/proc/self/mountinfo': `1 0 0:1 / / rw\n2 1 8:1 /volume ${volume[0]} rw\n` }
  const load = () =>
    Promise.all(Object.values(services).map(each => imageConfig({ stages }, each.environment, mounted)))

  test('stores its data in the volume, forms one cluster and logs no password', async () => {
    const configs = await load()
    for (const { values, cluster, notes } of configs) {
      expect(values['log.dirs']).toEqual([volume[1]])
      expect(cluster.seeds).toHaveLength(configs.length === 1 ? 0 : configs.length)
      expect(notes.join()).not.toContain(SECRET)
    }
  })

  test('has a client for each listener, with the protocol that the client uses', async () => {
    const configs = await load()
    const reached = clients.map(({ bootstrap, settings = [] }) => {
      const [match] = configs.flatMap(({ advertised, protocols, listeners }, node) =>
        advertised.flatMap(({ host, port }, at) =>
          `${host || Object.keys(services)[node]}:${port}` === bootstrap ? [[listeners[at]?.name, protocols[at]]] : []
        )
      )
      const usesSasl = settings.some(setting => setting.startsWith('sasl.'))
      const usesTls = settings.some(setting => setting.startsWith('ssl.'))
      expect(match?.[1]).toBe(`${usesSasl ? 'SASL_' : ''}${usesTls ? 'SSL' : 'PLAINTEXT'}`)
      return match?.[0]
    })
    expect(new Set(reached)).toEqual(new Set(configs[0]?.listeners.map(({ name }) => name)))
  })
})
