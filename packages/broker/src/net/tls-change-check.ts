// Validates a dynamic TLS change before it is committed, on the broker that has the files.
import type { Clock, Disk } from '@streambus/base'
import { dynamicLayers } from '../config/dynamic.ts'
import { resolveListener, tlsListenersOf } from '../config/listener-settings.ts'
import type { Config } from '../config/load.ts'
import type { ConfigAlteration } from '../controller/controller.ts'
import type { ConfigCatalogue } from '../handlers/config-catalogue.ts'
import { configChanges } from '../handlers/config-changes.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { TlsProblem } from '../security/tls/material.ts'
import { listenerTls } from './certificate-reloader.ts'

export interface TlsChangeOptions {
  readonly config: Config
  readonly disk: Disk
  readonly clock: Clock
  readonly image: MetadataImage
  readonly configs: ConfigCatalogue
}

/** Resolves with an error message if a listener of this broker could not start with the change, otherwise null. */
export async function tlsChangeProblem(options: TlsChangeOptions, change: ConfigAlteration): Promise<string | null> {
  if (change.resource !== 'broker') return null
  const { config, image, configs } = options
  const currentLayers = dynamicLayers(config, image)
  const layer = change.name === '' ? 'clusterDefault' : 'broker'
  const changes = configChanges(configs, change, currentLayers[layer])
  // The controller rejects an invalid change with the same error, so it is not reported here.
  if ('errorCode' in changes) return null
  const result = new Map(currentLayers[layer])
  for (const [name, text] of changes) {
    if (text === null) result.delete(name)
    else result.set(name, text)
  }
  for (const listener of tlsListenersOf(config)) {
    const settings = resolveListener(config, { ...currentLayers, [layer]: result }, listener)
    if (JSON.stringify(settings) === JSON.stringify(resolveListener(config, currentLayers, listener))) continue
    const tls = await listenerTls(listener, options)
    try {
      tls.createAcceptor(tls.read(settings))
    } catch (error) {
      if (!(error instanceof TlsProblem)) throw error
      return error.message
    }
  }
  return null
}
