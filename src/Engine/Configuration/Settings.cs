using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Globalization;
using System.Reflection;
using MiniMilvus.Coordinator;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode;
using MiniMilvus.Engine.Cli;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Host;
using MiniMilvus.Host.Security;
using MiniMilvus.Proxy;
using MiniMilvus.QueryNode;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Objects;
using MiniMilvus.StreamingNode;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Engine.Configuration;

/// <summary>One setting with its effective value and where that came from.</summary>
internal sealed record EffectiveSetting(string Key, string Value, string Source);

/// <summary>
/// Binds text values to <see cref="HostOptions"/>, and rejects unknown keys and invalid values. .NET's generated binder cannot set
/// init-only properties, so this uses reflection, but only on types that it names: the trimmer keeps their properties.
/// </summary>
internal sealed class Settings
{
    public const string DefaultSource = "default";

    private static readonly PropertyInfo[] s_topLevel = typeof(HostOptions).GetProperties();

    /// <summary>The properties of each section, by the name of its property in <see cref="HostOptions"/>.</summary>
    private static readonly Dictionary<string, PropertyInfo[]> s_sections = new()
    {
        [nameof(HostOptions.Minio)] = typeof(MinioOptions).GetProperties(),
        [nameof(HostOptions.Etcd)] = typeof(EtcdSettings).GetProperties(),
        [nameof(HostOptions.Tariff)] = typeof(ObjectStoreTariff).GetProperties(),
        [nameof(HostOptions.Scrub)] = typeof(ScrubOptions).GetProperties(),
        [nameof(HostOptions.Coordinator)] = typeof(CoordinatorOptions).GetProperties(),
        [nameof(HostOptions.Proxy)] = typeof(ProxyOptions).GetProperties(),
        [nameof(HostOptions.StreamingNode)] = typeof(StreamingNodeOptions).GetProperties(),
        [nameof(HostOptions.QueryNode)] = typeof(QueryNodeOptions).GetProperties(),
        [nameof(HostOptions.DataNode)] = typeof(DataNodeOptions).GetProperties(),
        [nameof(HostOptions.DataCoord)] = typeof(CompactionOptions).GetProperties(),
        [nameof(HostOptions.Common)] = typeof(RetentionOptions).GetProperties(),
        [nameof(HostOptions.Security)] = typeof(SecurityOptions).GetProperties(),
        [nameof(HostOptions.Tls)] = typeof(TlsOptions).GetProperties(),
        [nameof(HostOptions.InternalTls)] = typeof(InternalTlsOptions).GetProperties(),
        [nameof(HostOptions.Woodpecker)] = typeof(WoodpeckerOptions).GetProperties(),
        [nameof(HostOptions.LogStore)] = typeof(LogStoreOptions).GetProperties(),
        [nameof(HostOptions.Cache)] = typeof(CacheOptions).GetProperties(),
    };

    private static readonly Dictionary<Type, TypeConverter> s_converters = new()
    {
        [typeof(string)] = new StringConverter(), [typeof(bool)] = new BooleanConverter(), [typeof(int)] = new Int32Converter(),
        [typeof(long)] = new Int64Converter(), [typeof(float)] = new SingleConverter(), [typeof(double)] = new DoubleConverter(),
        [typeof(decimal)] = new DecimalConverter(),
    };

    /// <summary>The value of a timeout that is off. It is accepted only where it is the default.</summary>
    private const string Never = "never";

    private readonly Dictionary<string, string?> _values;
    private readonly Func<string, string> _sourceOf;
    private readonly List<EffectiveSetting> _effective = [];
    private readonly List<string> _given = [];

    /// <param name="sourceOf">Where the value of a key comes from.</param>
    public Settings(IEnumerable<KeyValuePair<string, string?>> values, Func<string, string> sourceOf)
    {
        (_values, _sourceOf) = (new(values, StringComparer.OrdinalIgnoreCase), sourceOf);
        RefuseUnknownKeys();
        Options = (HostOptions)Bind(new HostOptions(), s_topLevel, "") with { Given = [.. _given] };
    }

    /// <summary>Every key that a setting may have, <c>Section:Key</c>, in any case, and where its value goes.</summary>
    public static IReadOnlyDictionary<string, PropertyInfo> Keys { get; } = ListKeys();

    public HostOptions Options { get; }

    /// <summary>Every setting, in the order of the options' declaration.</summary>
    public IReadOnlyList<EffectiveSetting> Effective => _effective;

    /// <summary>Binds these values only, without a file or the environment.</summary>
    /// <param name="source">Where they come from, for error messages.</param>
    public static Settings Of(IEnumerable<KeyValuePair<string, string?>> values, string source) => new(values, _ => source);

    private static Dictionary<string, PropertyInfo> ListKeys()
    {
        var keys = s_topLevel.Where(IsScalar).ToDictionary(NameOf, StringComparer.OrdinalIgnoreCase);
        foreach (var (name, properties) in s_sections)
        {
            var section = NameOf(s_topLevel.Single(p => p.Name == name));
            foreach (var property in properties.Where(IsScalar))
            {
                keys.Add($"{section}:{NameOf(property)}", property);
            }
        }

        return keys;
    }

    private static bool IsScalar(PropertyInfo property)
    {
        var type = TypeOf(property);
        return property.CanWrite
            && (type.IsEnum || type == typeof(TimeSpan) || type == typeof(IReadOnlyList<string>) || s_converters.ContainsKey(type));
    }

    private static Type TypeOf(PropertyInfo property) => Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;

    /// <summary>Milvus's name where it has one and ours differs.</summary>
    private static string NameOf(PropertyInfo property) =>
        property.GetCustomAttribute<ConfigurationKeyNameAttribute>()?.Name ?? property.Name;

    private object Bind(object options, PropertyInfo[] properties, string prefix)
    {
        foreach (var property in properties)
        {
            var key = prefix + NameOf(property);
            if (prefix.Length == 0 && s_sections.TryGetValue(property.Name, out var section))
            {
                property.SetValue(options, Bind(property.GetValue(options)!, section, key + ":"));
            }
            else if (IsScalar(property))
            {
                var source = _values.TryGetValue(key, out var text) ? _sourceOf(key) : DefaultSource;
                if (text is not null)
                {
                    property.SetValue(options, text == Never && TimeSpan.MaxValue.Equals(property.GetValue(options))
                        ? TimeSpan.MaxValue
                        : Convert(key, text, property, source));
                    _given.Add($"options.{prefix.Replace(':', '.')}{property.Name}");
                }

                _effective.Add(new(key, Shown(key, property.GetValue(options)), source));
            }
        }

        RefuseContradictions(options, prefix);
        return options;
    }

    /// <summary>Values that are within their own bounds and beyond what another allows.</summary>
    private void RefuseContradictions(object options, string prefix)
    {
        foreach (var found in (options as IValidatableObject)?.Validate(new ValidationContext(options, "settings", null, null)) ?? [])
        {
            var setting = _effective.Single(s => s.Key == prefix + found.MemberNames.Single());
            throw MiniMilvusException.Invalid(
                $"setting {setting.Key} ({setting.Source}): expected {found.ErrorMessage}, found '{setting.Value}'");
        }
    }

    private static string Shown(string key, object? value)
    {
        var text = value is IReadOnlyList<string> list
            ? string.Join(',', list)
            : TimeSpan.MaxValue.Equals(value) ? Never
            : System.Convert.ToString(value, CultureInfo.InvariantCulture) ?? "";
        var isSecret = key.Contains("Secret", StringComparison.Ordinal) || key.Contains("Password", StringComparison.Ordinal);
        return isSecret && text.Length > 0 ? "***" : text;
    }

    private static object Convert(string key, string text, PropertyInfo property, string source)
    {
        var type = TypeOf(property);
        if (type == typeof(IReadOnlyList<string>))
        {
            return text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        }

        var isSize = property.Name.Contains("Bytes", StringComparison.Ordinal);
        try
        {
            var value = type == typeof(TimeSpan) ? Quantities.Duration(text)
                : type.IsEnum ? new EnumConverter(type).ConvertFromInvariantString(text)!
                : s_converters[type].ConvertFromInvariantString(isSize ? Quantities.InBytes(text) : text)!;
            var isOutOfBounds = value is int and < 0 or long and < 0 or float and (< 0 or float.NaN) or double and (< 0 or double.NaN)
                    or decimal and < 0 or TimeSpan { Ticks: < 0 }
                || (key.EndsWith("Port", StringComparison.Ordinal) && value is > 65_535);
            var range = property.GetCustomAttribute<RangeAttribute>();
            isOutOfBounds |= range is not null && !range.IsValid(value);
            return isOutOfBounds
                ? throw MiniMilvusException.Invalid($"setting {key} ({source}): expected {Bounds(key, range)}, found '{text}'")
                : value;
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentException or NotSupportedException)
        {
            throw MiniMilvusException.Invalid($"setting {key} ({source}): expected {Kind(type, isSize)}, found '{text}'");
        }
    }

    private static string Kind(Type type, bool isSize) => type.IsEnum ? $"one of {string.Join(", ", Enum.GetNames(type))}"
        : type == typeof(bool) ? "true or false"
        : type == typeof(TimeSpan) ? "a duration such as 30s, or [days.]hours:minutes:seconds"
        : isSize ? $"a whole number of bytes or a size such as 64MiB{(type == typeof(int) ? ", below 2GiB" : "")}"
        : type == typeof(int) || type == typeof(long) ? "a whole number"
        : "a number";

    private static string Bounds(string key, RangeAttribute? range) =>
        range is not null ? TimeRangeAttribute.Describe(range)
        : key.EndsWith("Port", StringComparison.Ordinal) ? "0 to 65535"
        : "zero or more";

    /// <summary>The value is not told: it may be that of a misspelt secret.</summary>
    private void RefuseUnknownKeys()
    {
        if (_values.Keys.FirstOrDefault(k => _values[k] is not null && !Keys.ContainsKey(k)) is { } key)
        {
            throw MiniMilvusException.Invalid(
                $"setting {key}: no such setting{Nearest.Hint(key, Keys.Keys)} (`minimilvus config` lists them all)");
        }
    }
}
