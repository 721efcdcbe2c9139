using System.Globalization;
using System.Text.Json;

namespace MiniMilvus.Course;

/// <summary>The files and the manifest of chapter 11 as lines of text, each with a checksum. Only one process may use them.</summary>
internal sealed class SealedFiles(IValues values, VectorTable vectors, long epoch)
{
    private const string Prefix = "files/", ManifestKey = "metadata/manifest";
    private (string? Text, Manifest Parsed) _manifest = (null, new(0, 0, []));
    private int _names;

    public IReadOnlyList<string> Names =>
        [.. values.Keys.Where(key => key.StartsWith(Prefix, StringComparison.Ordinal)).Select(key => key[Prefix.Length..])];

    /// <summary>An unchanged manifest stays the same object, so that its entries compare equal.</summary>
    public Manifest Manifest
    {
        get
        {
            if (values[ManifestKey] is { } text && text != _manifest.Text)
            {
                _manifest = (text, JsonSerializer.Deserialize<Manifest>(Read(ManifestKey))!);
            }

            return _manifest.Parsed;
        }

        set => _manifest = (Write(ManifestKey, JsonSerializer.Serialize(value)), value);
    }

    public string NewName(string prefix) => $"{prefix}-{epoch}.{++_names}";

    public void PutRows(string file, IEnumerable<Change> rows) => Write(Prefix + file, Message.Encode(rows.Select(vectors.Pack)));

    public IReadOnlyList<Change> GetRows(string file) => [.. Message.Decode(Read(Prefix + file)).Select(vectors.Unpack)];

    /// <summary>A handle is valid in one process only, so the file names each node by the timestamp of its row.</summary>
    public void PutIndex(string file, Graph graph) => Write(
        Prefix + file, string.Join('|', Enumerable.Range(0, graph.Count).Select(node => $"{vectors.TimestampOf(graph.VectorOf(node))}")
            .Prepend(graph.Save())));

    public Graph GetIndex(string file)
    {
        var parts = Read(Prefix + file).Split('|');
        return Graph.Load(parts[0], [.. parts[1..].Select(row => vectors.HandleOf(long.Parse(row, CultureInfo.InvariantCulture)))]);
    }

    public void Delete(string file) => values[Prefix + file] = null;

    private string Write(string key, string text) => values[key] = $"{Checksum.Of(text)} {text}";

    private string Read(string key) => values[key]?.Split(' ', 2) switch
    {
        null when Manifest.Files.Contains(key[Prefix.Length..]) => throw new InvalidDataException($"{key} is missing"),
        null => throw new FileNotFoundException($"{key} does not exist"),
        [var checksum, var text] when checksum == Checksum.Of(text) => text,
        _ => throw new InvalidDataException($"{key} is damaged"),
    };
}

/// <summary>One node's connection to the <see cref="SealedFiles"/>.</summary>
internal sealed class SealedStorage(IMachine machine, SealedFiles files, Link transfers, Link manifest) : ISealedStorage
{
    public string NewFileName(string prefix) => files.NewName(prefix);

    public Task PutRowsAsync(string file, IReadOnlyList<Change> rows)
    {
        rows = [.. rows];
        return machine.CallAsync(transfers, $"uploads {file} with {rows.Count} rows", () => files.PutRows(file, rows));
    }

    public Task<IReadOnlyList<Change>> GetRowsAsync(string file) =>
        machine.CallAsync(transfers, $"downloads {file}", () => files.GetRows(file));

    public Task PutIndexAsync(string file, Graph graph) =>
        machine.CallAsync(Link.IndexFiles, $"uploads {file}", () => files.PutIndex(file, graph));

    public Task<Graph> GetIndexAsync(string file) => machine.CallAsync(transfers, $"downloads {file}", () => files.GetIndex(file));

    public Task<IReadOnlyList<string>> ListAsync() => machine.CallAsync(Link.Garbage, "lists the files", () => files.Names);

    public Task DeleteAsync(string file) => machine.CallAsync(Link.Garbage, $"deletes {file}", () => files.Delete(file));

    public Task<Manifest> ReadManifestAsync() =>
        machine.CallAsync(manifest, "reads the manifest", () => files.Manifest, read => $"version {read.Version}");

    public Task<bool> TryCommitAsync(Manifest next) => machine.CallAsync(
        Link.Commit,
        $"commits [{string.Join(", ", next.Files)}] at t{next.Checkpoint}",
        () => files.Manifest.Version == next.Version && (files.Manifest = next with { Version = next.Version + 1 }) is not null,
        isDone => isDone ? $"version {next.Version + 1}" : "rejected");
}
