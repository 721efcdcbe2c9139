using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Host.Tests.Keys;

namespace MiniMilvus.Host.Tests;

/// <summary>Creates a collection with a random schema and applies a random history to it, through the REST API.</summary>
/// <param name="post">Sends a body to a route, and returns the data of the response.</param>
internal sealed class RandomCollection(Func<string, string, Task<JsonElement>> post, MilvusService.MilvusServiceClient grpc, int seed)
{
    private readonly Random _random = new(seed);
    private readonly List<RandomField> _fields = [];
    private readonly List<RandomField> _structParts = [];
    private readonly List<string> _partitions = ["_default"];
    private readonly List<string> _unindexed = [];
    private readonly List<object> _keys = [];
    private bool _isAutoId, _hasTextKey, _isDynamic, _hasPartitionKey, _isStructNullable;
    private int _names;

    public string Name { get; private set; } = $"c{seed}";

    /// <summary>Whether a key can have several rows in a partition, as in the data of releases before 0.9.0.</summary>
    public bool HasDuplicates { get; init; } = true;

    /// <summary>Vector fields without an index.</summary>
    public IReadOnlyList<string> Unindexed => _unindexed;

    public IReadOnlyList<string> Partitions => _partitions;

    public bool HasFunction { get; private set; }

    /// <summary>The requests so far, for the message of a failure.</summary>
    public List<string> History { get; } = [];

    public async Task CreateAsync()
    {
        (_isAutoId, _hasTextKey, _isDynamic, _hasPartitionKey, HasFunction) = (OneIn(3), OneIn(3), !OneIn(3), OneIn(5), OneIn(3));
        var key = new RandomField(_random, "id", _hasTextKey ? "VarChar" : "Int64", isNullable: false);
        key.Definition["isPrimary"] = true;
        AddField(Pick(RandomField.VectorTypes), isNullable: false);
        for (var count = _random.Next(1, 6); count > 0; count--)
        {
            AddField(Pick(RandomField.Types), OneIn(2)).WithRandomDefault();
        }

        if (_hasPartitionKey)
        {
            AddField(Pick(["Int64", "VarChar"]), isNullable: false).Definition["isPartitionKey"] = true;
        }

        List<object> functions = [], outputs = [], structs = [];
        if (HasFunction)
        {
            var text = AddField("VarChar", OneIn(3));
            (text.Parameters["enable_analyzer"], text.Parameters["analyzer_params"]) = (true, new { type = Pick(["standard", "english"]) });
            outputs.Add(new { fieldName = "bm25", dataType = "SparseFloatVector" });
            string[] inputFieldNames = [text.Name], outputFieldNames = ["bm25"];
            functions.Add(new { name = "f", type = "BM25", inputFieldNames, outputFieldNames });
            _unindexed.Add("bm25");
        }

        if (OneIn(3))
        {
            _isStructNullable = OneIn(2);
            _structParts.Add(new RandomField(_random, "a", Pick(RandomField.ElementTypes), isNullable: false));
            _structParts.Add(new RandomField(_random, "v", Pick(RandomField.VectorTypes[..4]), isNullable: false));
            var parts = _structParts.Select(part => part.Definition);
            structs.Add(new { name = "parts", nullable = _isStructNullable, typeParams = new { max_capacity = 3 }, fields = parts });
            _unindexed.Add("parts[v]");
        }

        var fields = _fields.Prepend(key).Select(field => field.Definition).Concat(outputs);
        await PostAsync("collections/create", new
        {
            schema = new { autoID = _isAutoId, enableDynamicField = _isDynamic, fields, functions, structArrayFields = structs },
            @params = new
            {
                shardsNum = _random.Next(1, 4),
                consistencyLevel = Pick(["Strong", "Bounded", "Session"]),
                partitionKeyIsolation = _hasPartitionKey && !HasFunction,
            },
            properties = new Dictionary<string, bool> { ["minimilvus.partitionkey.mutable"] = _hasPartitionKey },
        });
    }

    public Task StepAsync() => _random.Next(24) switch
    {
        < 6 when !HasDuplicates && !_isAutoId => WriteAsync("upsert", [.. new[] { NewKey(), NewKey(), NewKey() }.Distinct()]),
        < 6 => WriteAsync("insert", _isAutoId ? [null, null, null] : [NewKey(), NewKey(), NewKey(), NewKey()]),
        < 8 => WriteAsync("upsert", [.. OldKeys()]),
        < 10 => PartialUpsertAsync(),
        10 => PostAsync("entities/delete", new { id = OldKeys(), partitionName = OneIn(2) ? "" : Pick(_partitions) }),
        < 13 => PostAsync("collections/flush", new { }),
        13 => PostAsync("collections/compact", new { }),
        < 17 => AddFieldAsync(),
        17 => AlterFieldAsync(),
        18 or 19 => ChangePartitionsAsync(),
        20 => CreateScalarIndexAsync(),
        21 => SetPropertyAsync(),
        22 => OneIn(2) ? LoadAsync("partitions/load") : PostAsync("partitions/release", new { partitionNames = OnePartition() }),
        _ => OneIn(2) ? PostAsync("collections/truncate", new { }) : RenameAsync(),
    };

    private RandomField AddField(string type, bool isNullable)
    {
        _fields.Add(new RandomField(_random, $"f{++_names}", type, isNullable));
        _unindexed.AddRange(_fields[^1].IsVector ? [_fields[^1].Name] : []);
        return _fields[^1];
    }

    private Task AddFieldAsync() => PostAsync("collections/fields/add", new
    {
        schema = AddField(Pick(_fields.Count(f => f.IsVector) < 8 ? RandomField.Types : ["Bool"]), true).WithRandomDefault().Definition,
    });

    private Task AlterFieldAsync()
    {
        var field = Pick(_fields);
        var limit = field.Parameters.Keys.FirstOrDefault(key => key.StartsWith("max_", StringComparison.Ordinal));
        var fieldParams = new Dictionary<string, object> { ["field.description"] = "altered" };
        if (limit is not null)
        {
            fieldParams[limit] = field.Parameters[limit] = (int)field.Parameters[limit] + 16;
        }

        return PostAsync("collections/fields/alter_properties", new { fieldName = field.Name, fieldParams });
    }

    /// <summary>Keys repeat, within a partition and across partitions.</summary>
    private object NewKey() => _hasTextKey ? $"k{_random.Next(30)}" : _random.Next(30);

    private List<object> OldKeys() =>
        [.. Enumerable.Range(0, 2).Select(_ => _keys.Count > 0 ? Pick(_keys) : NewKey()).DistinctBy(key => key.ToString())];

    private async Task WriteAsync(string verb, object?[] keys, bool partialUpdate = false, string? partition = null)
    {
        var fields = _fields.Where(field => !field.IsOptional || !OneIn(3)).ToList();
        var data = keys.Select(key => Row(key, fields)).ToList();
        var partitionName = partition ?? Pick(_partitions);
        if (verb == "insert" && !_isAutoId && (_hasPartitionKey || keys.Distinct().Count() < keys.Length || OneIn(2)))
        {
            History.Add($"duplicates in {partitionName}: {JsonSerializer.Serialize(data)}");
            await grpc.AddDuplicatesAsync(Name, data, partitionName);
            _keys.AddRange(keys.OfType<object>());
            return;
        }

        var answer = await PostAsync($"entities/{verb}", new { data, partitionName, partialUpdate });
        _keys.AddRange(answer.GetProperty($"{verb}Ids").EnumerateArray().Cast<object>());
    }

    private async Task PartialUpsertAsync()
    {
        await LoadAsync("collections/load");

        // A key that only another partition has would be rejected.
        var partitionNames = OnePartition();
        var rows = await PostAsync("entities/query", new { partitionNames, limit = 2, consistencyLevel = "Strong" });
        object unused = _hasTextKey ? $"new{History.Count}" : -History.Count;
        await WriteAsync(
            "upsert", [.. rows.EnumerateArray().Select(row => row.GetProperty("id")), unused], partialUpdate: true, partitionNames[0]);
    }

    private Dictionary<string, object?> Row(object? key, List<RandomField> fields)
    {
        var row = fields.ToDictionary(field => field.Name, field => field.ValueOrNull());
        if (key is not null)
        {
            row["id"] = key;
        }

        if (_structParts.Count > 0)
        {
            row["parts"] = _isStructNullable && OneIn(3)
                ? null
                : Enumerable.Range(0, _random.Next(4)).Select(_ => _structParts.ToDictionary(p => p.Name, p => p.Value())).ToList();
        }

        if (_isDynamic && !OneIn(4))
        {
            row[$"f{_names + _random.Next(1, 4)}"] = _random.Next(100); // A field added later may take this name.
        }

        return row;
    }

    private async Task ChangePartitionsAsync()
    {
        if (_partitions.Count > 2)
        {
            await PostAsync("partitions/drop", new { partitionName = _partitions[1] });
            _partitions.RemoveAt(1);
        }
        else if (!_hasPartitionKey)
        {
            _partitions.Add($"p{History.Count}");
            await PostAsync("partitions/create", new { partitionName = _partitions[^1] });
        }
    }

    private async Task CreateScalarIndexAsync()
    {
        var fieldName = _isDynamic && OneIn(3) ? "color" : Pick(_fields).Name;
        if (_fields.Find(field => field.Name == fieldName) is not { IsVector: true })
        {
            await PostAsync("indexes/create", new { indexParams = (object[])[new { fieldName, indexType = "AUTOINDEX" }] });
        }
    }

    private Task SetPropertyAsync()
    {
        var (key, value) = Pick([
            ("collection.ttl.seconds", "86400"), ("mmap.enabled", "true"), ("consistency_level", "Eventually"), ("owner", "me"),
            ("collection.description", "altered"), ("allow_insert_auto_id", "true"), ("timezone", "Asia/Tokyo"),
            ("collection.replica.number", "2"), ("collection.autocompaction.enabled", "false")]);
        return PostAsync("collections/alter_properties", new { properties = new Dictionary<string, string> { [key] = value } });
    }

    public async Task LoadAsync(string route)
    {
        foreach (var fieldName in _unindexed)
        {
            await PostAsync("indexes/create", new { indexParams = (object[])[new { fieldName, indexType = "AUTOINDEX" }] });
        }

        _unindexed.Clear();
        var partitionNames = OnePartition();
        await PostAsync(route, route == "partitions/load" ? new { partitionNames } : new { });
    }

    private async Task RenameAsync()
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"c{seed}_{History.Count}");
        await PostAsync("collections/rename", new { newCollectionName = name });
        Name = name;
    }

    private Task<JsonElement> PostAsync(string route, object members)
    {
        var body = (JsonObject)JsonSerializer.SerializeToNode(members)!;
        body["collectionName"] = Name;
        History.Add($"{route} {body.ToJsonString()}");
        return post(route, body.ToJsonString());
    }

    private string[] OnePartition() => [Pick(_partitions)];

    private bool OneIn(int count) => _random.Next(count) == 0;

    private T Pick<T>(IReadOnlyList<T> items) => items[_random.Next(items.Count)];
}
