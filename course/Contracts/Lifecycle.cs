using System.Collections.Immutable;

namespace MiniMilvus.Course;

// Chapter 11.

/// <summary>Creates an empty <see cref="IIndexedSegment"/> over a graph, which is either new or loaded from an index file.</summary>
public delegate IIndexedSegment OpenSegment(Graph graph);

/// <summary>An entry of the manifest. Identify it by its row file, because other jobs change the rest.</summary>
/// <param name="RowFile">Holds only inserts, in the order of their timestamps.</param>
/// <param name="IndexFile">Holds the graph of all those rows, deleted or not. Null until it is built.</param>
/// <param name="Deletes">Each removes the older rows of its key from this sealed segment, and from no other.</param>
public sealed record SealedSegment(string RowFile, string? IndexFile, ImmutableList<Change> Deletes);

/// <summary>The sealed segments, less their deletes, hold exactly the rows that exist at the checkpoint, each of them once.</summary>
/// <param name="Version">Counts the commits. Leave it as you read it.</param>
public sealed record Manifest(long Version, long Checkpoint, ImmutableList<SealedSegment> Segments)
{
    public IEnumerable<string> Files => Segments.SelectMany(segment => new[] { segment.RowFile, segment.IndexFile }).OfType<string>();
}

/// <summary>
/// Files in a bucket, and the manifest in the metadata store. An <see cref="IOException"/> is a timeout: the request has either been
/// carried out or never will be. Its subclass <see cref="FileNotFoundException"/> means that the file to download does not exist.
/// </summary>
public interface ISealedStorage
{
    /// <summary>A name that was never used, even before a crash, such as <c>rows-7</c> for the prefix <c>rows</c>.</summary>
    string NewFileName(string prefix);

    Task PutRowsAsync(string file, IReadOnlyList<Change> rows);

    Task<IReadOnlyList<Change>> GetRowsAsync(string file);

    Task PutIndexAsync(string file, Graph graph);

    /// <summary>Computes no distance.</summary>
    Task<Graph> GetIndexAsync(string file);

    /// <summary>Every file in the bucket, committed or not.</summary>
    Task<IReadOnlyList<string>> ListAsync();

    /// <summary>Does nothing if the file does not exist.</summary>
    Task DeleteAsync(string file);

    Task<Manifest> ReadManifestAsync();

    /// <summary>If the stored manifest has the same version, replaces it and raises the version. Otherwise returns false.</summary>
    Task<bool> TryCommitAsync(Manifest manifest);
}

/// <summary>
/// The data node's four jobs. Different jobs overlap, but two calls of one job do not. A job may pass on an <see cref="IOException"/> of
/// the storage, and is then called again later.
/// </summary>
/// <remarks><see cref="ISealedStorage"/>, <see cref="OpenSegment"/>, <see cref="TruncateLog"/>.</remarks>
[Chapter(11)]
public interface ILifecycleDataNode
{
    /// <summary>Takes the inserts and deletes above the checkpoint, in order, also while jobs are running.</summary>
    void Apply(Change change);

    /// <summary>Commits the changes applied so far and truncates the log. Never waits for the upload of an index.</summary>
    Task SealAsync();

    /// <summary>Commits an index for each sealed segment that has none.</summary>
    Task IndexAsync();

    /// <summary>Leaves at most four sealed segments, none of them empty or more than half deleted.</summary>
    Task CompactAsync();

    /// <summary>Deletes the files that are not in the manifest and never will be.</summary>
    Task CollectGarbageAsync();
}

/// <summary>Searches the sealed segments of a manifest together with a growing segment of the later rows.</summary>
/// <remarks><see cref="ISealedStorage"/>, <see cref="OpenSegment"/>.</remarks>
[Chapter(11)]
public interface ILifecycleQueryNode
{
    /// <summary>Takes inserts and deletes from the log, in order. The log may be ahead of the manifest or behind it.</summary>
    void Apply(Change change);

    /// <summary>Continues the graph of the growing segment; see <see cref="IIndexedSegment.IndexSome"/>.</summary>
    bool IndexSome();

    /// <summary>
    /// Switches to the current manifest. It may pass on an <see cref="IOException"/> of the storage. Calls do not overlap, and no other
    /// method is called until one has succeeded.
    /// </summary>
    Task HandOffAsync();

    /// <param name="at">At most the node's position in the log, and at least the checkpoint of each manifest that it has read.</param>
    IReadOnlyList<Hit> Search(VectorHandle query, int limit, long at);
}
