using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;

namespace MiniMilvus.Proxy.Access;

/// <summary>Users, roles and privileges, read fresh and changed one version at a time.</summary>
internal sealed class AccessChanges(Catalog catalog, AccessControl access)
{
    private const int TriesMax = 20;

    public async ValueTask<AccessRecord> ReadAsync(CancellationToken ct) => access.Of(await catalog.FreshAsync(ct));

    /// <param name="change">May be called again, when others were faster.</param>
    public async ValueTask<Status> ChangeAsync(Func<AccessRecord, AccessRecord> change, CancellationToken ct)
    {
        for (var tries = 1; ; tries++)
        {
            var read = await ReadAsync(ct);
            var changed = access.Root.ApplyTo(change(read)); // A restore may bring the public password.
            if (changed == read)
            {
                return StatusMapper.Success();
            }

            try
            {
                await catalog.ExecuteAsync(new ChangeAccess(changed with { Version = read.Version + 1 }), ct);
                return StatusMapper.Success();
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict && tries < TriesMax)
            {
                // Others have changed it: once more, on what they have made.
            }
        }
    }
}
