using System.Collections.Immutable;
using System.Text.Json;

namespace MiniMilvus.Course;

/// <summary>The files hold the messages up to and including the checkpoint. After a restart, the log is replayed from there.</summary>
/// <param name="Epoch">The epoch of the only server that may commit.</param>
/// <param name="Files">Oldest first.</param>
public sealed record CatalogState(long Epoch, long Checkpoint, ImmutableList<string> Files);

/// <summary>The list of segment files, in the metadata store. Calls are atomic, durable and reliable.</summary>
public sealed class Catalog
{
    private readonly IMachine _machine;
    private readonly Link _link;
    private readonly long _epoch;
    private readonly Observer _observer;
    private int _files;

    internal Catalog(IMachine machine, Link link, long epoch, Observer observer) =>
        (_machine, _link, _epoch, _observer) = (machine, link, epoch, observer);

    private CatalogState Stored
    {
        get => _machine.Values["metadata/catalog"] is { } json ? JsonSerializer.Deserialize<CatalogState>(json)! : new(0, 0, []);
        set => _machine.Values["metadata/catalog"] = JsonSerializer.Serialize(value);
    }

    /// <summary>A name that no other file has.</summary>
    public string NewFileName() => $"file-{_epoch}.{++_files}";

    public Task<CatalogState> ReadAsync() =>
        _machine.CallAsync(_link, "reads the catalog", () => Stored, state => $"{state.Files.Count} files, checkpoint t{state.Checkpoint}");

    /// <summary>Adds a file and advances the checkpoint, in one atomic step.</summary>
    public Task CommitAsync(string file, long checkpoint) => _machine.CallAsync(
        _link,
        $"commits {file} with checkpoint t{checkpoint}",
        () => _observer.Committed(Stored = new(_epoch, checkpoint, Owned().Files.Add(file))));

    /// <summary>Shuts out the data nodes of older servers.</summary>
    internal Task<CatalogState> ClaimAsync() => _machine.CallAsync(
        _link, "claims the catalog", () => Stored = Owned() with { Epoch = _epoch }, state => $"checkpoint t{state.Checkpoint}");

    private CatalogState Owned() =>
        Stored is var state && state.Epoch <= _epoch ? state : throw new FencedException("a newer server owns it");
}

/// <summary>Files of messages in object storage. Any call may throw <see cref="IOException"/>, even if it was carried out.</summary>
public sealed class SegmentFiles
{
    private readonly IMachine _machine;
    private readonly Link _link;

    internal SegmentFiles(IMachine machine, Link link) => (_machine, _link) = (machine, link);

    public Task PutAsync(string file, IReadOnlyList<Message> messages)
    {
        var content = Message.Encode(messages);
        return _machine.CallAsync(
            _link, $"uploads {file} with {string.Join(", ", messages)}", () => { _machine.Values[$"files/{file}"] = content; });
    }

    public Task<IReadOnlyList<Message>> GetAsync(string file) => _machine.CallAsync(
        _link, $"downloads {file}", () => Message.Decode(_machine.Values[$"files/{file}"] ?? throw new FileNotFoundException(file)));
}
