// Reads the names and addresses for which a broker's certificate is.
import { X509Certificate } from 'node:crypto'
import fs from 'node:fs'
import { isIP } from 'node:net'

/** The DNS names and IP addresses that a certificate covers. Empty if the file is missing or unreadable. */
export function certificateHosts(file: string): readonly string[] {
  const names = certificateIn(file)?.subjectAltName?.split(', ') ?? []
  return names.flatMap(name => {
    const [, kind, host = ''] = /^(DNS|IP Address):(.+)$/.exec(name) ?? []
    if (kind === undefined) return []
    // Compresses the IPv6 address, which the certificate spells out in full: 0:0:0:0:0:0:0:1.
    return isIP(host) === 6 ? new URL(`http://[${host}]`).hostname.slice(1, -1) : host
  })
}

/** The `hosts` that the certificate does not cover. */
export function hostsWithoutCertificate(file: string, hosts: readonly string[]): readonly string[] {
  const certificate = certificateIn(file)
  if (certificate === null) return []
  return hosts.filter(
    host => (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) === undefined
  )
}

function certificateIn(file: string): X509Certificate | null {
  try {
    return new X509Certificate(fs.readFileSync(file))
  } catch {
    return null
  }
}
