// Checks of an installed package's embedded broker: the manual's example, CommonJS and bundles.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { tempDir } from '@streambus/testkit'
import { until } from '../../../tools/wait.ts'
import { examples } from './examples.ts'
import { type Project, run } from './project.ts'
import { type BundleCommand, copyApp } from './queue-checks.ts'

const APP = 'embedded-app.cjs'

/** Runs the first example of docs/EMBEDDED.md until it has run a job, and then presses Ctrl-C. */
export async function checkEmbeddedExample({ folder, node }: Project): Promise<void> {
  fs.writeFileSync(path.join(folder, 'jobs.mjs'), examples(['EMBEDDED.md']).get('jobs.mjs') ?? '')
  const child = spawn(node, ['jobs.mjs'], { cwd: folder, detached: true, stdio: ['ignore', 'pipe', 'inherit'] })
  const exited = once(child, 'exit')
  let output = ''
  child.stdout.on('data', (bytes: Buffer) => void (output += bytes.toString()))
  try {
    const isDone = (): boolean => output.includes('sending to ada@example.com') && output.includes('console: http')
    await until(() => isDone() || child.exitCode !== null, 'the example has run its job')
    assert.ok(isDone(), output)
  } finally {
    if (child.exitCode === null) process.kill(-(child.pid as number), 'SIGINT')
  }
  assert.deepEqual(await exited, [0, null])
}

/** `node` is the command that runs a script of the project. */
export function checkEmbeddedApp(project: Project, node: readonly string[] = [project.node], file = APP): void {
  copyApp(APP, project.folder)
  assert.equal(run(project, [...node, file, fs.mkdtempSync(path.join(project.folder, 'data-'))]), 'an embedded job\n')
}

/** A bundle finds the package beside itself or in the working directory. Without it, the error says so. */
export function checkEmbeddedBundle(project: Project, command: BundleCommand): void {
  copyApp(APP, project.folder)
  const elsewhere = tempDir('bundle')
  const fromElsewhere = { ...project, folder: elsewhere.path }
  try {
    for (const [format, name] of Object.entries({ esm: 'app.mjs', cjs: 'app.cjs' })) {
      const [beside, alone] = [path.join(project.folder, 'build', name), path.join(elsewhere.path, name)]
      run(project, command(APP, format, beside))
      fs.copyFileSync(beside, alone)
      checkEmbeddedApp(fromElsewhere, [project.node], beside)
      checkEmbeddedApp(project, [project.node], alone)
      assert.throws(() => checkEmbeddedApp(fromElsewhere, [project.node], alone), /Install the package streambus/)
    }
  } finally {
    elsewhere.remove()
  }
}
