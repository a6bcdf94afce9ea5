// Opens the door of a port that speaks HTTP through TLS.
import type { AdminTls } from './admin/server.ts'
import type { Commands } from './controller/controller.ts'
import type { MetadataImage } from './controller/image.ts'
import { dynamicLayers, LiveCertificate, type LiveCertificateOptions } from './live-certificate.ts'

export interface HttpsOptions extends Omit<LiveCertificateOptions, 'image'>, Pick<AdminTls, 'isOpen'> {
  readonly running: () => { readonly controller: Commands } | null
}

/** `listener`: for settings and metrics. */
export async function httpsOf(listener: string, options: HttpsOptions): Promise<AdminTls> {
  const image = (): MetadataImage | null => options.running()?.controller.image ?? null
  const certificate = await LiveCertificate.open(listener, { ...options, image })
  const dynamicText = (): string =>
    JSON.stringify(Object.values(dynamicLayers(options.config, image())).map(layer => [...layer]))
  let applied: string | null = null
  // The admin port opens before the metadata is loaded, so each handshake first looks for new dynamic settings.
  const openStream: AdminTls['door']['openStream'] = (accepted, visitor) => {
    const current = dynamicText()
    if (current !== applied) certificate.reread()
    applied = current
    return certificate.door.openStream(accepted, visitor)
  }
  return { door: { openStream }, isOpen: options.isOpen, close: () => certificate.stop() }
}
