import { describe, expect, it } from 'vitest';
import { proxyPortConflictOf } from '../../../src/model/sites/proxy-ports.ts';

describe('ports 80 and 443', () => {
  it('belong to the proxy, and only over TCP', () => {
    const proxy = { name: 'skep-edge', ports: ['80/tcp', '443/tcp'] };
    expect(proxyPortConflictOf([proxy, { name: 'quic', ports: ['443/udp', '8080/tcp'] }, { name: 'db' }])).toBeNull();
  });

  it('are a conflict of the first other service that publishes one', () => {
    const blog = { name: 'blog', ports: ['443/tcp'] };
    expect(proxyPortConflictOf([blog, { name: 'shop', ports: ['80/tcp'] }])).toEqual({
      publisher: blog,
      port: '443/tcp',
      because: 'blog publishes port 443/tcp, which routes need',
    });
  });
});
