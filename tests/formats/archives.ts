// Packs and unpacks the fixtures of the stored formats, which are one archive per format.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'

const GOLDEN = path.join(import.meta.dirname, 'golden')
const ARCHIVE_BYTES_MAX = 1 << 28

export function formatNumbers(): number[] {
  return fs.readdirSync(GOLDEN).map(name => Number.parseInt(name, 10))
}

/** Unpacks a format into `directory`, and returns its folder there. Node decompresses, because tar would need gzip. */
export function unpack(format: number, directory: string): string {
  const folder = path.join(directory, String(format))
  fs.mkdirSync(folder)
  execFileSync('tar', ['xmf', '-'], { cwd: folder, input: gunzipSync(fs.readFileSync(archiveOf(format))) })
  return folder
}

/** Throws if the format has an archive already, because released fixtures never change. */
export function pack(format: number, folder: string): void {
  const archive = execFileSync('tar', ['cf', '-', ...fs.readdirSync(folder)], {
    cwd: folder,
    maxBuffer: ARCHIVE_BYTES_MAX
  })
  fs.writeFileSync(archiveOf(format), gzipSync(archive), { flag: 'wx' })
}

function archiveOf(format: number): string {
  return path.join(GOLDEN, `${format}.tar.gz`)
}
