import { apis, encodeRequestFrame } from '@streambus/protocol'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { detectProtocol } from '../../src/http/client-errors.ts'

describe('detectProtocol', () => {
  it('detects the first request of a Kafka client, at every version of ApiVersions', () => {
    const api = apis.apiVersions
    for (let version = api.versions.min; version <= api.versions.max; version++) {
      const body = { clientSoftwareName: 'librdkafka', clientSoftwareVersion: '2.0' }
      const request = { api, version, correlationId: 1, clientId: 'rdkafka', body }
      const frame = Buffer.concat(encodeRequestFrame(request))
      expect(detectProtocol(frame), `v${version}`).toBe('kafka')
    }
  })

  it('detects a TLS handshake', () => {
    expect(detectProtocol(Buffer.from('16030100c8010000c4', 'hex'))).toBe('tls')
  })

  it('does not mistake text for Kafka', () => {
    expect(detectProtocol(Buffer.from('GET / HTTP/1.1\r\n\r\n'))).toBe('unknown')
    expect(detectProtocol(Buffer.from('SSH-2.0-OpenSSH_9.6\r\n'))).toBe('unknown')
  })

  it('never throws', async () => {
    await fc.assert(fc.property(fc.uint8Array(), bytes => void detectProtocol(Buffer.from(bytes))))
  })
})
