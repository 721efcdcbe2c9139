using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Host.Tests;

/// <summary>
/// Compares every source-generated contract with the reflection serializer. They can differ: generated code sets an absent init-only
/// property to its type's default, which would change the meaning of a record written before that property existed.
/// </summary>
public sealed class JsonContractTests
{
    private static readonly Dictionary<string, Type> s_contexts = Directory.GetFiles(AppContext.BaseDirectory, "MiniMilvus.*.dll")
        .Select(file => Assembly.Load(Path.GetFileNameWithoutExtension(file))).Append(typeof(MiniMilvusServer).Assembly).Distinct()
        .SelectMany(assembly => assembly.GetTypes()).Where(type => type.IsSubclassOf(typeof(JsonSerializerContext)))
        .ToDictionary(type => type.Name);

    /// <summary>The options with which released versions serialize these records by reflection.</summary>
    private static readonly Dictionary<string, JsonSerializerOptions> s_released = new()
    {
        ["ControlJson"] = new(),
        ["StatisticsJson"] = new(),
        ["VersionedJson"] = new()
        {
            Converters = { new JsonStringEnumConverter() }, PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
            RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true,
        },
    };

    /// <summary>Every release writes these properties and reads them with generated code, so their initializers never applied.</summary>
    private static readonly string[] s_neverAbsent =
    [
        "BackupManifest.FormatVersion", "CollectionRecord.Consistency", "CollectionSchema.Version", "DdlCommand.Database",
        "SegmentManifest.FormatVersion", "SegmentRecord.SchemaVersion",
    ];

    public static TheoryData<string> Contexts => [.. s_contexts.Keys.Union(s_released.Keys)];

    [Theory]
    [MemberData(nameof(Contexts))]
    [Trait("Speed", "Slow")]
    public void Generated_contract_reads_and_writes_like_reflection(string name)
    {
        var context = (JsonSerializerContext)s_contexts[name].GetProperty("Default")!.GetValue(null)!;
        var options = ReflectionOptions(context);
        var records = s_contexts[name].GetProperties().Select(p => p.GetValue(context)).OfType<JsonTypeInfo>()
            .Where(info => info.Kind == JsonTypeInfoKind.Object && Nullable.GetUnderlyingType(info.Type) is null);
        var differences = new List<string>();
        foreach (var generated in records)
        {
            var reflected = options.GetTypeInfo(generated.Type);
            var full = Sample(generated.Type, options, [])!.AsObject();
            Assert.NotNull(full.Deserialize(reflected));
            differences.AddRange(
                from variant in Variants(generated.Type, full)
                let expected = RoundTrip(variant.Json, reflected)
                let found = RoundTrip(variant.Json, generated)
                where expected != found
                select $"{generated.Type.Name}, {variant.Name}: expected {expected}, found {found}");
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));
    }

    [Fact]
    public void Capabilities_without_a_version_are_version_one_but_version_zero_is_corrupt()
    {
        const string Rest = """ "store":"s","condition":"c","conditionalPuts":"Ignored","readsAfterWrites":true,"evidence":"e"}""";
        var record = StoreCapabilities.Decode(Encoding.UTF8.GetBytes("{" + Rest));
        Assert.Equal("{\"version\":1," + Rest.Trim(), Encoding.UTF8.GetString(record.Encode()));
        Assert.Throws<MiniMilvusException>(() => StoreCapabilities.Decode(Encoding.UTF8.GetBytes("{\"version\":0," + Rest)));
    }

    private static JsonSerializerOptions ReflectionOptions(JsonSerializerContext context)
    {
        var released = s_released.GetValueOrDefault(context.GetType().Name);
        var options = new JsonSerializerOptions(released ?? context.Options) { TypeInfoResolver = new DefaultJsonTypeInfoResolver() };
        var declared = context.GetType().GetCustomAttribute<JsonSourceGenerationOptionsAttribute>();
        if (released is null && declared is { UseStringEnumConverter: true })
        {
            options.Converters.Add(new JsonStringEnumConverter());
        }

        options.MakeReadOnly();
        return options;
    }

    private static IEnumerable<(string Name, string Json)> Variants(Type type, JsonObject full)
    {
        yield return ("complete", full.ToJsonString());
        foreach (var (name, _) in full)
        {
            var changed = full.DeepClone().AsObject();
            changed[name] = null;
            yield return ($"null {name}", changed.ToJsonString());
            if (!s_neverAbsent.Contains($"{type.GetProperty(name)?.DeclaringType!.Name}.{name}"))
            {
                changed.Remove(name);
                yield return ($"absent {name}", changed.ToJsonString());
            }
        }
    }

    /// <summary>The record as it is written again, or the type of the exception.</summary>
    private static string RoundTrip(string json, JsonTypeInfo contract)
    {
        var (record, written) = (default(object), "");
        return Record.Exception(() => record = JsonSerializer.Deserialize(json, contract)) is { } read ? $"{read.GetType().Name} on read"
            : Record.Exception(() => written = JsonSerializer.Serialize(record, contract)) is { } write ? $"{write.GetType().Name} on write"
            : written;
    }

    /// <summary>JSON with a value other than the default in every property.</summary>
    private static JsonNode? Sample(Type type, JsonSerializerOptions options, Type[] parents)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        var info = options.GetTypeInfo(type);
        JsonNode? Child(Type child) => parents.Contains(child) ? null : Sample(child, options, [.. parents, type]);
        if (info.PolymorphismOptions is { DerivedTypes: [var derived, ..] } polymorphism)
        {
            var record = Child(derived.DerivedType)!.AsObject();
            record.Insert(0, polymorphism.TypeDiscriminatorPropertyName, JsonSerializer.SerializeToNode(derived.TypeDiscriminator));
            return record;
        }

        return info.Kind switch
        {
            JsonTypeInfoKind.Object => new JsonObject(
                info.Properties.Where(p => p.Get is not null).Select(p => KeyValuePair.Create(p.Name, Child(p.PropertyType)))),
            JsonTypeInfoKind.Enumerable => Child(info.ElementType!) is { } element ? new JsonArray(element) : [],
            JsonTypeInfoKind.Dictionary => new JsonObject { [Child(info.KeyType!)!.ToString()] = Child(info.ElementType!) },
            _ when type.IsEnum => JsonSerializer.SerializeToNode(Enum.GetValues(type).Cast<object>().Last(), info),
            _ => JsonNode.Parse(type.Name switch
            {
                nameof(String) => "\"<é>\"",
                nameof(Boolean) => "true",
                nameof(Double) or nameof(Single) => "0.1",
                nameof(TimeSpan) => "\"00:00:07\"",
                nameof(DateTimeOffset) or nameof(DateTime) => "\"2020-01-02T03:04:05.678+01:00\"",
                nameof(Guid) => $"\"{Guid.AllBitsSet}\"",
                "Byte[]" or "ReadOnlyMemory`1" => "\"AQID\"",
                _ => "7",
            }),
        };
    }
}
