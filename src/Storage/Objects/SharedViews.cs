using System.Buffers;
using System.Runtime.InteropServices;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Objects;

/// <summary>Lets the readers of an object share one mapping. A page counts toward the resident size once for each mapping.</summary>
internal sealed class SharedViews
{
    private readonly Dictionary<string, Mapping> _mappings = [];
    private readonly Lock _gate = new();

    /// <summary>Returns another view of the key's latest mapping, if it is in use. The file may have been replaced since.</summary>
    public FileView? TryShare(string key)
    {
        lock (_gate)
        {
            return _mappings.TryGetValue(key, out var mapping) ? Share(mapping) : null;
        }
    }

    /// <summary>Takes ownership of a view. The returned view replaces it.</summary>
    public FileView Add(string key, FileView view)
    {
        lock (_gate)
        {
            return view.IsMapped ? Share(_mappings[key] = new Mapping(key, view)) : view;
        }
    }

    private FileView Share(Mapping mapping)
    {
        var user = new User(this, mapping);
        mapping.Users.Add(user);
        return FileView.Of(user, isMapped: true);
    }

    private void Release(Mapping mapping, User user)
    {
        lock (_gate)
        {
            if (!mapping.Users.Remove(user) || mapping.Users.Count > 0)
            {
                return;
            }

            if (_mappings.GetValueOrDefault(mapping.Key) == mapping)
            {
                _mappings.Remove(mapping.Key);
            }
        }

        mapping.View.Dispose();
    }

    private sealed record Mapping(string Key, FileView View)
    {
        public HashSet<User> Users { get; } = [];
    }

    private sealed class User(SharedViews views, Mapping mapping) : IMemoryOwner<byte>
    {
        public Memory<byte> Memory => MemoryMarshal.AsMemory(mapping.View.Bytes);

        public void Dispose() => views.Release(mapping, this);
    }
}
