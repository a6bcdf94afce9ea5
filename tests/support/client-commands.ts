// Installs Java, Python and Go clients, and builds the commands that start their programs.
import fs from 'node:fs'
import path from 'node:path'
import { NO_PYTHON_CLIENTS, pythonWithClients } from '../clients/compat/groups/python-clients.ts'
import { installed, isOnPath, step, withLock } from './installed.ts'

/** Resolves with the command without the program's arguments, or with the reason why it cannot run here. */
export type ClientCommand = () => Promise<readonly string[] | string>

/** A logger that discards all output. */
export const SLF4J = 'org.slf4j:slf4j-nop:1.7.36'
export const KAFKA = 'org.apache.kafka'
export const FRANZ_GO = 'github.com/twmb/franz-go@v1.22.6'

/** Downloads `group:artifact:version[:classifier]` packages and their dependencies from Maven Central. */
export async function jars(packages: readonly string[]): Promise<string | null> {
  if (!(await isOnPath('mvn'))) return null
  const name = `streambus-jars/${packages.map(each => each.split(':').slice(1).join('-')).join('+')}`
  const home = await installed(name, packages, async directory => {
    const dependencies = packages.map(each => {
      const [group, artifact, version, classifier = ''] = each.split(':')
      return `<dependency><groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version><classifier>${classifier}</classifier></dependency>`
    })
    const model = '<modelVersion>4.0.0</modelVersion><groupId>streambus</groupId><artifactId>test</artifactId>'
    const project = `<project>${model}<version>1</version><dependencies>${dependencies.join('')}</dependencies></project>`
    const file = path.join(directory, 'pom.xml')
    fs.writeFileSync(file, project)
    await step('mvn', '-q', '-f', file, 'dependency:copy-dependencies', `-DoutputDirectory=${directory}`)
  })
  return `${home}/*`
}

/** Starts a single source file; `-XX` saves half a second of each start. */
export async function javaCommand(file: string, packages: readonly string[]): Promise<readonly string[] | string> {
  if (!(await isOnPath('java'))) return 'java 25 or newer is not on the PATH'
  const classpath = await jars(packages)
  if (classpath === null) return 'mvn, which fetches the jars, is not on the PATH'
  return ['java', '-Xmx256m', '-XX:TieredStopAtLevel=1', '-cp', classpath, file]
}

export async function pythonCommand(file: string): Promise<readonly string[] | string> {
  const python = await pythonWithClients()
  return python === null ? NO_PYTHON_CLIENTS : [python, file]
}

/** Compiles a program of one file. */
export async function goCommand(file: string, packages: readonly string[]): Promise<readonly string[] | string> {
  if (!(await isOnPath('go'))) return 'go is not on the PATH'
  const name = path.basename(file, '.go')
  const home = await installed(`streambus-go-${name}`, packages, async directory => {
    fs.writeFileSync(path.join(directory, 'go.mod'), `module streambus.test/${name}\n\ngo 1.27\n`)
    await step('go', '-C', directory, 'get', ...packages)
  })
  await withLock(home, async () => {
    fs.copyFileSync(file, path.join(home, 'main.go'))
    await step('go', '-C', home, 'build', '-mod=mod', '-o', name, '.')
  })
  return [path.join(home, name)]
}
