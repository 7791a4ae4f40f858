import { describe, expect, it } from 'vitest';
import { admit, type ObservedSource } from '../../src/model/data/admission.ts';

const DIRECTORIES = ['/home/me', '/disk/homes', '/disk/docker/volumes'];
const at = (path: string, fileSystem = 'ext4', isMountPoint = false) => ({ path, fileSystem, isMountPoint });
const kindOf = (observed: ObservedSource) => admit(observed, DIRECTORIES).kind;
const local = (options = {}) => ({ source: 'pg', volume: { driver: 'local', options } });

describe('the admission check', () => {
  it.each([
    ...['/', '/.', '/etc', '/etc/', '/home', '/root', '/usr', '/var', '/var/lib', '/var/log', '/lib/modules'],
    ...['/usr/bin/docker', '/etc/passwd', '/etc/resolv.conf', '/etc/ssh/sshd_config', '/srv/../etc', '/var/lib/docker'],
    ...['/home/me', '/home/me/.ssh', '/root/.ssh/authorized_keys', '/disk/homes', '/disk', '/disk/docker/volumes'],
  ])("treats %s as the node's", (source) => expect(kindOf({ source, location: at(source) })).toBe('system'));

  it.each([
    ...['/etc/nginx', '/etc/app.conf', '/etc/letsencrypt', '/home/me/app', '/root/app', '/srv', '/data', '/library'],
    ...['/var/lib/postgresql', '/var/log/nginx', '/usr/share/nginx', '/opt/app', '/var/lib/docker/volumes/pg/_data'],
  ])("treats %s as the service's own", (source) => expect(kindOf({ source, location: at(source) })).toBe('own'));

  it('follows symbolic links and the device of a volume', () => {
    expect(admit({ source: '/srv/link', location: at('/etc') }, [])).toEqual({
      kind: 'system',
      reason: expect.stringContaining('/srv/link leads to /etc'),
    });
    expect(kindOf(local({ type: 'none', o: 'bind', device: '/etc' }))).toBe('system');
  });

  it('admits an ordinary volume', () =>
    expect(kindOf({ ...local(), location: at('/var/lib/docker/volumes/pg/_data') })).toBe('own'));

  it.each<[string, ObservedSource]>([
    ['a volume of a plugin', { source: 'pg', volume: { driver: 'rclone', options: {} } }],
    ['an NFS volume', local({ type: 'nfs', device: ':/export' })],
    ['a volume that refers to a directory', { ...local({ o: 'bind', device: '/mnt/a' }), location: at('/mnt/a') }],
    ['a bind mount on GlusterFS', { source: '/mnt/a', location: at('/mnt/a', 'fuse.glusterfs') }],
    ["a volume when Docker's directory is on NFS", { ...local(), location: at('/mnt/volumes/pg/_data', 'nfs4') }],
    ['a volume that is a mount point', { ...local(), location: at('/mnt/volumes/pg/_data', 'ext4', true) }],
    ['a volume that is a link', { ...local(), location: at('/mnt/a') }],
  ])('treats %s as shared', (_, observed) => expect(kindOf(observed)).toBe('shared'));

  it("does not disclose a volume's mount options", () =>
    expect(admit(local({ type: 'cifs', device: '//nas/a', o: 'password=secret' }), [])).toEqual({
      kind: 'shared',
      reason: 'the volume pg mounts //nas/a (cifs)',
    }));
});
