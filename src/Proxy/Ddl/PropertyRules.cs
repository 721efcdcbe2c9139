using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Compatibility;
using CoreSchema = MiniMilvus.Core.Schema.CollectionSchema;

namespace MiniMilvus.Proxy.Ddl;

/// <summary>
/// Validates the properties of collections and databases. One without effect is logged once, or rejected if results depend on it.
/// </summary>
internal sealed class PropertyRules(ILogger logger)
{
    private const string Dynamic = "dynamicfield.enabled";
    private const string Isolation = "partitionkey.isolation";

    private readonly ConcurrentDictionary<string, bool> _logged = [];

    public void Check(IReadOnlyDictionary<string, string> properties, CoreSchema schema)
    {
        RequireSupported(CompatibilityTable.CollectionProperty, properties);
        TimeToLive.Check(properties);
        RestoredAges.Check(properties);
        RetentionPeriod.Check(properties);
        RequireInteger(properties, LoadProperties.CollectionReplicas);
        _ = (Flag(properties, AutoIdProperties.AllowInsert), Flag(properties, "collection.autocompaction.enabled"));
        _ = Flag(properties, TenantIsolation.MovesProperty);
        if (Flag(properties, Dynamic) is { } isDynamic && isDynamic != schema.EnableDynamicField)
        {
            throw MiniMilvusException.Invalid(
                ErrorReason.NotSupported,
                $"{Dynamic}: the dynamic field cannot be changed; the schema sets it to {schema.EnableDynamicField}");
        }

        if (schema.PartitionKey is null && Flag(properties, Isolation) is true)
        {
            throw MiniMilvusException.Invalid($"{Isolation}: expected a partition key in the schema, found none");
        }
    }

    public void CheckDatabase(IReadOnlyDictionary<string, string> properties)
    {
        RequireSupported(CompatibilityTable.DatabaseProperty, properties);
        RequireInteger(properties, LoadProperties.DatabaseReplicas);
        RequireInteger(properties, "database.max.collections");
    }

    /// <summary>The level that the property consistency_level names, if it is present.</summary>
    public static ConsistencyLevel? Consistency(IReadOnlyDictionary<string, string> properties) =>
        !properties.TryGetValue("consistency_level", out var text) ? null
        : Enum.TryParse<ConsistencyLevel>(text, ignoreCase: true, out var level) && Enum.IsDefined(level) ? level
        : throw MiniMilvusException.Invalid($"consistency_level: expected Strong, Session, Bounded or Eventually, found '{text}'");

    /// <summary>Switching an unsupported feature off is allowed.</summary>
    private void RequireSupported(string scope, IReadOnlyDictionary<string, string> properties)
    {
        foreach (var (name, value) in properties)
        {
            var rule = CompatibilityTable.Find(scope, name);
            if (rule?.Treatment == Treatment.NoEffect && _logged.TryAdd(name, true))
            {
                Log.PropertyWithoutEffect(logger, name, rule.Note.Replace("**", "", StringComparison.Ordinal));
            }

            if (rule?.Treatment == Treatment.Rejected && value.Length > 0 && !value.Equals("false", StringComparison.OrdinalIgnoreCase))
            {
                throw MiniMilvusException.Invalid(ErrorReason.NotSupported, $"{name} is not supported by this server. {rule.Note}");
            }
        }
    }

    private static void RequireInteger(IReadOnlyDictionary<string, string> properties, string name)
    {
        if (properties.GetValueOrDefault(name) is { Length: > 0 } text && !long.TryParse(text, CultureInfo.InvariantCulture, out _))
        {
            throw MiniMilvusException.Invalid($"{name}: expected an integer, found '{text}'");
        }
    }

    private static bool? Flag(IReadOnlyDictionary<string, string> properties, string name) =>
        !properties.TryGetValue(name, out var text) ? null
        : bool.TryParse(text, out var value) ? value
        : throw MiniMilvusException.Invalid($"{name}: expected true or false, found '{text}'");
}
