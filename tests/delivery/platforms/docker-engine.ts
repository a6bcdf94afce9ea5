// Runs docker-checks.ts beside a Docker engine of its own. Both are in new namespaces with only a loopback interface,
// so they change nothing of the machine's network, and no container outlives the campaign.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { runOk } from '../../clients/compat/run.ts'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import { installed, step } from '../../support/installed.ts'
import { createProject, run } from '../package/project.ts'
import { NODE_UID, npmFolder, whyNoContainers } from '../stack/container-root.ts'
import { contextFiles } from '../stack/docker-ignore.ts'
import { inRepository, REPOSITORY } from '../stack/files.ts'
import { requirePrograms } from './platform.ts'
import { Unavailable } from './steps.ts'

/** The shell stays as PID 1, which must reap the engine's orphans. The new /run hides the machine's own engine. */
const IN_NAMESPACES = `mount -t tmpfs tmpfs /run && ip link set lo up || exit
echo {} >daemon.json
dockerd --config-file daemon.json --data-root "$PWD/engine" >dockerd.log 2>&1 &
"$@"
code=$?
kill $! && wait
exit $code`

export async function checkOnDocker(folder: string, cleanup: Cleanup): Promise<void> {
  const reason = whyNoContainers()
  if (reason !== null) throw new Unavailable(reason)
  await requirePrograms('docker', 'dockerd', 'iptables', 'debootstrap', 'kcat')
  await createBaseImage(folder)
  const namespaces = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc']
  const checks = [process.execPath, fileURLToPath(new URL('./docker-checks.ts', import.meta.url))]
  const inherited = Object.entries(process.env).filter(([name]) => !/^(DOCKER|COMPOSE|STREAMBUS)_/.test(name))
  const env = {
    ...Object.fromEntries(inherited),
    DOCKER_HOST: 'unix:///run/docker.sock',
    DOCKER_BUILDKIT: '0',
    COMPOSE_FILE: path.join(folder, 'cluster-limits.json')
  }
  const args = [...namespaces, 'sh', '-c', IN_NAMESPACES, 'sh', ...checks]
  const child = spawn('unshare', args, { cwd: folder, env, stdio: ['ignore', 'inherit', 'inherit'] })
  const exited = once(child, 'exit')
  cleanup.add('the Docker engine', async () => {
    if (child.kill('SIGKILL')) await exited
  })
  const [code] = await exited
  if (code !== 0) throw new Error(`the checks have ended with ${code}`)
}

/**
 * Writes `base`, a stand-in for the published Node image: a minimal Debian 12 with this Node and npm. Its npm cache has
 * the Dockerfile's packages, because the engine has no network.
 */
async function createBaseImage(folder: string): Promise<void> {
  const debian = await installed('streambus-debian', ['bookworm', 'libatomic1'], (home, [release = '', library]) =>
    step('debootstrap', '--variant=minbase', `--include=${library}`, release, path.join(home, 'root'))
  )
  const base = path.join(folder, 'base')
  const project = createProject(path.join(folder, 'manifests'))
  await runOk('cp', ['-a', path.join(debian, 'root'), base])
  fs.rmSync(path.join(base, 'var/cache/apt'), { recursive: true })
  await runOk('chroot', [base, 'useradd', '--uid', String(NODE_UID), '--user-group', '--create-home', 'node'])
  fs.copyFileSync(process.execPath, path.join(base, 'usr/local/bin/node'))
  fs.cpSync(npmFolder(), path.join(base, 'usr/local/lib/node_modules/npm'), { recursive: true })
  fs.symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', path.join(base, 'usr/local/bin/npm'))
  for (const file of contextFiles(REPOSITORY).filter(name => /^(packages\/[^/]+\/)?package(-lock)?\.json$/.test(name)))
    fs.cpSync(inRepository(file), path.join(project.folder, file))
  const packages = ['--workspace=@streambus/cli', '--include-workspace-root']
  run(project, ['npm', 'ci', '--ignore-scripts', '--no-audit', ...packages, '--cache', path.join(base, 'root/.npm')])
  const registry = run(project, ['npm', 'config', 'get', 'registry', '--workspaces=false']).trim()
  fs.writeFileSync(path.join(base, 'root/.npmrc'), `offline=true\nregistry=${registry}\n`)
}
