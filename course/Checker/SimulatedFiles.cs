namespace MiniMilvus.Course.Checking;

/// <summary>A directory that keeps what has been written apart from what has been synced.</summary>
internal sealed class SimulatedFiles : IFileSystem
{
    private Dictionary<string, Content> _visible = [];
    private Dictionary<string, Content> _durable = [];
    private bool _isAppendFailing;

    public int Bytes => _visible.Values.Sum(content => content.Cached.Length);

    /// <summary>The last file that was truncated to the length that it already had.</summary>
    public string? TruncatedIntact { get; private set; }

    public byte[]? Read(string file) => _visible.GetValueOrDefault(file)?.Cached.ToArray();

    public IEnumerable<FileSnapshot> Snapshot() => _visible.Select(file =>
        new FileSnapshot(file.Key, file.Value.Cached, file.Value.Durable, _durable.GetValueOrDefault(file.Key) == file.Value));

    public void Append(string file, byte[] bytes)
    {
        _visible.TryAdd(file, new());
        _visible[file].Cached = [.. _visible[file].Cached, .. _isAppendFailing ? bytes[..(bytes.Length / 2)] : bytes];
    }

    public void AppendHalf(Action append)
    {
        _isAppendFailing = true;
        append();
        _isAppendFailing = false;
    }

    public void Truncate(string file, int length)
    {
        var content = _visible.GetValueOrDefault(file) ?? throw new FileNotFoundException($"{file} does not exist");
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, content.Cached.Length);
        TruncatedIntact = length == content.Cached.Length ? file : TruncatedIntact;
        content.Cached = content.Cached[..length];
        content.RecordEnds.RemoveAll(end => end > length);
    }

    public void Delete(string file) => _visible.Remove(file);

    public void Sync(string file)
    {
        if (_visible.TryGetValue(file, out var content))
        {
            content.Durable = content.Cached;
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
            var cut = variant % 3 == 0 ? 1 : 1 + (variant / 8 % Math.Max(1, unsynced));
            var third = unsynced / 3;
            var (hole, kept) = (variant / 8 % 5) switch
            {
                2 => (third, 0),
                3 => (unsynced - third, third),
                4 => (unsynced, 0),
                _ => (third, third),
            };
            (content.Durable, var loss) = (variant % 4) switch
            {
                _ when variant % 8 < 4 && !_durable.ContainsKey(name) => ([], $"the file {name}, whose name was not synced"),
                _ when unsynced == 0 => (variant % 4 == 1 ? cached : durable, null),
                0 => (durable, $"the {unsynced} unsynced bytes of {name}"),
                1 => (cached, null),
                2 => (cached[..^cut], $"the last {cut} of the {unsynced} unsynced bytes of {name}"),
                _ => ([.. cached[..^(hole + kept)], .. new byte[hole], .. cached[^kept..]], $"{hole} bytes in the unsynced end of {name}"),
            };
            content.Cached = content.Durable;
            lost.AddRange(loss is null ? [] : [loss]);
        }

        _visible = _durable = variant % 8 < 4 ? _durable : _visible;
        SyncDirectory();
        DropUnsynced();
        return lost.Count == 0 ? "nothing" : string.Join(" and ", lost);
    }

    /// <summary>An append of a record has completed, with however many writes and syncs.</summary>
    public void MarkRecordEnd()
    {
        foreach (var content in _visible.Values.Where(content => content.Durable.Length > content.RecordEnds.LastOrDefault()))
        {
            content.RecordEnds.Add(content.Durable.Length);
        }
    }

    /// <summary>Changes bytes that a whole record follows, so they cannot be part of a torn tail. Null if there are none.</summary>
    public string? Damage(int variant)
    {
        if (_visible.FirstOrDefault(file => file.Value.RecordEnds.Count > 1) is not ({ } name, var content))
        {
            return null;
        }

        // The bytes that delimit a record are few, but damage there is the hardest to notice.
        var random = new Random(variant);
        int[] bounds = [0, .. content.RecordEnds[..^1]];
        int[] offsets = (variant % 5) switch
        {
            0 => [random.Next(bounds[^1])],
            1 => [bounds[^1] - 1],
            2 => [bounds[random.Next(bounds.Length - 1)]],
            4 => [random.Next(Math.Min(12, bounds[1]))],
            _ => [.. bounds.Zip(bounds.Skip(1), random.Next)],
        };
        content.Cached = content.Durable = [.. content.Durable];
        foreach (var offset in offsets)
        {
            content.Durable[offset] = (byte)(variant % 5 == 4 ? '\n' : content.Durable[offset] ^ (1 << random.Next(8)));
        }

        return $"{(offsets.Length == 1 ? "byte" : "bytes")} {string.Join(", ", offsets)} of {name}";
    }

    private sealed class Content
    {
        public byte[] Cached { get; set; } = [];

        public byte[] Durable { get; set; } = [];

        public List<int> RecordEnds { get; } = [];
    }
}
