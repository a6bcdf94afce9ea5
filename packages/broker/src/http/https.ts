// Terminates TLS on the admin port and the schema registry's port.
import type { BrokerMetrics } from '@streambus/metrics'
import { dynamicLayers } from '../config/dynamic.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { CertificateReloader, type CertificateReloaderOptions, hasTlsSettings } from '../net/certificate-reloader.ts'
import type { Log } from '../observability/logs/log.ts'
import { bindTls } from '../observability/metrics/security.ts'
import type { AdminTls } from './server.ts'

export interface HttpsOptions extends Omit<CertificateReloaderOptions, 'image' | 'probe'>, Pick<AdminTls, 'isOpen'> {
  readonly metrics: BrokerMetrics
  readonly log: Log
  readonly running: () => { readonly controller: { readonly image: MetadataImage } } | null
}

/** `listener` is the listener name in settings and metric labels. */
export async function httpsOf(listener: string, options: HttpsOptions): Promise<AdminTls> {
  const image = (): MetadataImage | null => options.running()?.controller.image ?? null
  const probe = bindTls(options.metrics, options.log.named('net'), listener)
  const certificate = await CertificateReloader.open(listener, { ...options, image, probe })
  let applied: string | null = null
  let isOverridden = false
  /** Whether dynamic settings override the static ones. The last result holds while the broker stops. */
  const hasDynamicTls = (): boolean => {
    if (image() !== null) isOverridden = hasTlsSettings(dynamicLayers(options.config, image()))
    return isOverridden
  }
  const provisional = new WeakSet<object>()
  // The admin port opens before the metadata is loaded, so each handshake first looks for new dynamic settings.
  const openStream: AdminTls['door']['openStream'] = (accepted, visitor) => {
    const layers = Object.values(dynamicLayers(options.config, image()))
    const current = image() === null ? null : JSON.stringify(layers.map(layer => [...layer]))
    if (current !== applied) certificate.reload()
    applied = current
    if (hasDynamicTls() && certificate.isProvisional) {
      visitor.refused('the dynamic TLS settings are unusable, and the static ones could admit other clients')
      return accepted.destroy()
    }
    const socket = certificate.door.openStream(accepted, visitor)
    if (image() === null) provisional.add(socket)
    return socket
  }
  return {
    door: { openStream },
    isOpen: options.isOpen,
    isOutdated: socket => provisional.has(socket) && hasDynamicTls(),
    close: () => certificate.stop()
  }
}
