// The built-in codecs of a queue.
import { invalid } from './options.ts'
import type { Codec, QueueOptions } from './types.ts'

/** Invalid UTF-8 must reject a job, instead of changing its text. */
const UTF8 = new TextDecoder('utf-8', { fatal: true })

const JSON_CODEC: Codec<unknown> = {
  encode(data) {
    const text = JSON.stringify(data) as string | undefined
    if (text === undefined) throw invalid("the job's data", data, 'a value that JSON can represent')
    return text
  },
  decode: bytes => JSON.parse(UTF8.decode(bytes)) as unknown
}

const BYTES_CODEC: Codec<unknown> = {
  encode(data) {
    if (!(data instanceof Uint8Array)) throw invalid("the job's data", data, 'a Uint8Array or Buffer')
    return data
  },
  decode: bytes => bytes
}

export function codecOf<Data>(codec: QueueOptions<Data>['codec']): Codec<Data> {
  if (codec === undefined || codec === 'json') return JSON_CODEC as Codec<Data>
  if (codec === 'bytes') return BYTES_CODEC as Codec<Data>
  if (typeof codec?.encode === 'function' && typeof codec.decode === 'function') return codec
  throw invalid('codec', codec, "'json', 'bytes' or { encode, decode }")
}
