// Creates a temporary directory for benchmark data, in $STREAMBUS_BENCH_DIR if that is set.
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'

/** For realistic results, the directory must be on the kind of disk that a broker would use, not on a tmpfs. */
export function temporaryDirectory(name: string): string {
  const parent = process.env['STREAMBUS_BENCH_DIR'] ?? os.tmpdir()
  return fs.mkdtempSync(path.join(parent, `streambus-bench-${name}-`))
}
