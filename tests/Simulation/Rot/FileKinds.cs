using MiniMilvus.Core;
using MiniMilvus.Core.Schema;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Simulation.Rot;

/// <summary>Names every file of a <see cref="StorageImage"/> that is not a log segment, and the parts of it that can be derived.</summary>
internal sealed class FileKinds(StorageImage image)
{
    public const string Manifest = "a manifest", Column = "a column", FunctionOutput = "a function output";
    public const string SmallSegment = "a small segment", DeleteFile = "a delete file";
    public const string VectorIndex = "a vector index", Postings = "a file of postings", ColdIndex = "a cold index";
    public const string BlockTable = "a block table", GrowingGraph = "a growing graph", Unused = "a file that is no longer used";
    public const string RecoveryCheckpoint = "a recovery checkpoint", Receipts = "a file of receipts", Lease = "a lease";
    public const string Metadata = "a metadata file", Mark = "a mark of the metadata", LogFence = "a fence of a log";
    public const string LogStoreFile = "an auxiliary file of a log store";

    public const string ColumnHeader = "the header of a column", LocalFooter = "the footer of a local object";
    public const string EmbeddedManifest = "the manifest in a small segment", EmbeddedOutput = "a function output in a small segment";
    public const string IndexBlock = "an inner block of an index file";

    private const string LocalRoot = "objects/";
    private const int IndexBlockBytes = 4096, IndexFooterBytesMax = 64;

    private readonly CatalogSnapshot _catalog = CatalogSnapshot.Of(image.Metadata);
    private readonly HashSet<string> _named = ObjectCheck.Named(image.Metadata);

    /// <summary>The kinds that a few seeds must contain.</summary>
    public static IReadOnlyList<string> Common { get; } =
    [
        Manifest, Column, FunctionOutput, SmallSegment, DeleteFile, VectorIndex, Postings, ColdIndex, BlockTable, RecoveryCheckpoint,
        Metadata, Mark, ColumnHeader, LocalFooter, EmbeddedManifest, EmbeddedOutput, IndexBlock,
    ];

    public static bool IsDerived(string kind) => IsIndex(kind) || kind is Manifest or FunctionOutput or GrowingGraph or Unused
        or RecoveryCheckpoint or LogFence or ColumnHeader or LocalFooter or EmbeddedManifest or EmbeddedOutput;

    public static bool IsIndex(string kind) => kind is VectorIndex or Postings or ColdIndex or BlockTable or IndexBlock;

    public static bool IsOfSegment(string kind) => kind is Manifest or Column or FunctionOutput or SmallSegment or ColumnHeader
        or LocalFooter or EmbeddedManifest or EmbeddedOutput;

    public static string KeyOf(string path) => path.StartsWith(LocalRoot, StringComparison.Ordinal) ? path[LocalRoot.Length..] : path;

    /// <summary>Throws for an unknown file, so that a new kind cannot escape damage.</summary>
    public string KindOf(string path)
    {
        var key = KeyOf(path);
        var root = key.Split('/')[0];
        var kind = root switch
        {
            "meta" => Metadata,
            "deployment.json" or "progress" => Mark,
            "recovery" => RecoveryCheckpoint,
            "receipts" => Receipts,
            "lease" or "catalog-leases" => Lease,
            "segments" or "deletes" => KindOfCollectionFile(path),
            _ when root == "logs" || key.EndsWith(".fence", StringComparison.Ordinal) => LogFence,
            _ when root.StartsWith("logstore", StringComparison.Ordinal) => LogStoreFile,
            _ => null,
        };
        return kind ?? throw new InvalidDataException($"no damage covers the file '{path}'; add its kind to {nameof(FileKinds)}");
    }

    /// <summary>The byte ranges of a file that are damaged as kinds of their own.</summary>
    public IEnumerable<(string Kind, int From, int Until)> PartsOf(string path, string kind)
    {
        var length = image.Files[path].Length;
        if (path != KeyOf(path) && kind is Manifest or Column or SmallSegment or DeleteFile)
        {
            yield return (LocalFooter, length - LocalObjectFooter.Size, length);
        }

        if (kind == Column)
        {
            yield return (ColumnHeader, 0, ColumnFile.HeaderBytes);
        }

        // A load reads the first and the last block. Only a search finds damage in the others.
        var innerEnd = (length - IndexFooterBytesMax) / IndexBlockBytes * IndexBlockBytes;
        if (kind is VectorIndex or Postings && innerEnd > IndexBlockBytes && image.Files.ContainsKey(ObjectPaths.BlockTableOf(path)))
        {
            yield return (IndexBlock, IndexBlockBytes, innerEnd);
        }

        if (kind == SmallSegment)
        {
            var start = Array.IndexOf(image.Files[path], (byte)0) + 1;
            yield return (EmbeddedManifest, 0, start);
            foreach (var file in SegmentManifest.Decode(image.Files[path], path).Files)
            {
                var end = start + (int)file.Bytes;
                if (FieldOf(path, file.Field)?.Function is not null)
                {
                    yield return (EmbeddedOutput, start, end);
                }

                start = end;
            }
        }
    }

    private string? KindOfCollectionFile(string path)
    {
        var key = KeyOf(path);
        var isUsed = _named.Contains(ObjectPaths.ManifestOf(key));
        return Path.GetExtension(key) switch
        {
            ".blocks" => BlockTable,
            ".graph" => GrowingGraph,
            ".json" or ".col" or ".idx" or ".cold" or ".del" when !isUsed => Unused,
            ".json" => _catalog.AllSegments.First(s => s.ManifestPath == key).IsSmall ? SmallSegment : Manifest,
            ".col" => FieldOf(path, new(long.Parse(Path.GetFileName(key).Split('-')[0])))?.Function is null ? Column : FunctionOutput,
            ".idx" => FieldOf(path, IndexedFieldOf(key))?.Type == DataType.FloatVector ? VectorIndex : Postings,
            ".cold" => ColdIndex,
            ".del" => DeleteFile,
            _ => null,
        };
    }

    private FieldId IndexedFieldOf(string key) => _catalog.AllSegments.SelectMany(s => s.Indexes).First(index => index.Path == key).Field;

    private FieldSchema? FieldOf(string path, FieldId field) =>
        _catalog.Collections[ObjectPaths.ParseCollection(KeyOf(path))!.Value].Schema.Find(field);
}
