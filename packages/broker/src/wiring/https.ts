// Opens the door of a port that speaks HTTP through TLS.
import type { AdminTls } from '../admin/server.ts'
import type { Commands } from '../controller/controller.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { dynamicLayers, hasTlsSettings, LiveCertificate, type LiveCertificateOptions } from './certificate.ts'

export interface HttpsOptions extends Omit<LiveCertificateOptions, 'image'>, Pick<AdminTls, 'isOpen'> {
  readonly running: () => { readonly controller: Commands } | null
}

/** `listener`: for settings and metrics. */
export async function httpsOf(listener: string, options: HttpsOptions): Promise<AdminTls> {
  const image = (): MetadataImage | null => options.running()?.controller.image ?? null
  const certificate = await LiveCertificate.open(listener, { ...options, image })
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
    if (current !== applied) certificate.reread()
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
