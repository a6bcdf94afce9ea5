// Lists the open files and sockets of this process, including those of other test files in it.
import fs from 'node:fs'

const LISTING = '/proc/self/fd'

/** The paths of the open files. A socket appears as `socket:[inode]`. */
export function openFiles(): string[] {
  return fs.readdirSync(LISTING).map(fd => {
    try {
      return fs.readlinkSync(`${LISTING}/${fd}`)
    } catch {
      // The descriptor was closed after it was listed.
      return ''
    }
  })
}

/** How many of the open sockets are a server's at this TCP port. */
export function openServerSockets(port: number): number {
  const local = `:${port.toString(16).toUpperCase().padStart(4, '0')}`
  const lines = fs.readFileSync('/proc/self/net/tcp', 'utf8').split('\n')
  const fields = lines.map(line => line.trim().split(/ +/)).filter(([, address]) => address?.endsWith(local))
  const links = new Set(fields.map(line => `socket:[${line[9]}]`))
  return openFiles().filter(link => links.has(link)).length
}
