namespace MiniMilvus.Course.Checking;

/// <summary>A directory that keeps what has been written apart from what has been synced.</summary>
internal sealed class SimulatedFiles : IFileSystem
{
    private Dictionary<string, Content> _visible = [];
    private Dictionary<string, Content> _durable = [];

    public byte[]? Read(string file) => _visible.GetValueOrDefault(file)?.Cached.ToArray();

    public IEnumerable<FileSnapshot> Snapshot() => _visible.Select(file =>
        new FileSnapshot(file.Key, file.Value.Cached, file.Value.Durable, _durable.GetValueOrDefault(file.Key) == file.Value));

    public void Append(string file, byte[] bytes)
    {
        _visible.TryAdd(file, new());
        _visible[file].Cached = [.. _visible[file].Cached, .. bytes];
    }

    public void Truncate(string file, int length)
    {
        var content = _visible.GetValueOrDefault(file) ?? throw new FileNotFoundException($"{file} does not exist");
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, content.Cached.Length);
        content.Cached = content.Cached[..length];
    }

    public void Delete(string file) => _visible.Remove(file);

    public void Sync(string file)
    {
        if (_visible.TryGetValue(file, out var content))
        {
            content.Durable = content.Cached;
            content.SyncedLengths.RemoveAll(length => length >= content.Durable.Length);
            content.SyncedLengths.Add(content.Durable.Length);
        }
    }

    public void SyncDirectory() => _durable = new(_visible);

    /// <summary>What a failed sync does: the operating system gives up on the bytes that it could not write.</summary>
    public void DropUnsynced()
    {
        foreach (var content in _visible.Values)
        {
            content.Cached = content.Durable;
        }
    }

    /// <summary>Returns a description of what was lost.</summary>
    public string PowerCut(int variant)
    {
        var lost = new List<string>();
        foreach (var (name, content) in _visible)
        {
            var (durable, cached) = (content.Durable, content.Cached);
            var unsynced = cached.AsSpan().StartsWith(durable) ? cached.Length - durable.Length : 0;

            // Losing exactly the last byte is the hardest tear to notice, so it is frequent.
            var (cut, hole) = (variant % 3 == 0 ? 1 : 1 + (variant / 8 % Math.Max(1, unsynced)), unsynced / 3);
            (content.Durable, var loss) = (variant % 4) switch
            {
                _ when variant % 8 < 4 && !_durable.ContainsKey(name) => ([], $"the file {name}, whose name was not synced"),
                _ when unsynced == 0 => (variant % 4 == 1 ? cached : durable, null),
                0 => (durable, $"the {unsynced} unsynced bytes of {name}"),
                1 => (cached, null),
                2 => (cached[..^cut], $"the last {cut} of the {unsynced} unsynced bytes of {name}"),
                _ => ([.. cached[..^(2 * hole)], .. new byte[hole], .. cached[^hole..]], $"{hole} bytes amid the unsynced end of {name}"),
            };
            content.Cached = content.Durable;
            lost.AddRange(loss is null ? [] : [loss]);
        }

        _visible = _durable = variant % 8 < 4 ? _durable : _visible;
        SyncDirectory();
        DropUnsynced();
        return lost.Count == 0 ? "nothing" : string.Join(" and ", lost);
    }

    /// <summary>Changes a byte that two later syncs have followed, so it cannot be part of a torn tail. Null if there is none.</summary>
    public string? Damage(int variant)
    {
        if (_visible.FirstOrDefault(file => file.Value.SyncedLengths is [.., > 0, _, _]) is not ({ } name, var content))
        {
            return null;
        }

        var offset = variant % content.SyncedLengths[^3];
        content.Cached = content.Durable = [.. content.Durable];
        content.Durable[offset] ^= 1;
        return $"byte {offset} of {name}";
    }

    private sealed class Content
    {
        public byte[] Cached { get; set; } = [];

        public byte[] Durable { get; set; } = [];

        public List<int> SyncedLengths { get; } = [];
    }
}
