// Works out the broker settings of a container, from the image's defaults and the given variables.
import fs from 'node:fs'
import { type Config, startConfig } from '@streambus/broker/config'
import { imageEnvironment } from './container.ts'
import type { Stage } from './dockerfile.ts'
import { inRepository } from './files.ts'

const PROGRAM = '/opt/streambus/'

export function imageConfig(
  image: { readonly stages: readonly Stage[] },
  environment: Readonly<Record<string, string>> = {},
  mounted: Readonly<Record<string, string>> = {}
): Promise<Config> {
  return startConfig({
    environment: { ...Object.fromEntries(imageEnvironment(image)), ...environment },
    readFile(path) {
      // Files have the same relative paths in the image as in the repository.
      if (path.startsWith(PROGRAM)) return fs.readFileSync(inRepository(path.replace(PROGRAM, '')))
      if (mounted[path] === undefined) throw Object.assign(new Error(`${path} is not mounted`), { code: 'ENOENT' })
      return Buffer.from(mounted[path])
    }
  })
}
