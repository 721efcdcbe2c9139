using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Globalization;
using System.Reflection;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Cli;

namespace MiniMilvus.Host.Configuration;

/// <summary>One setting with its effective value and where that came from.</summary>
internal sealed record EffectiveSetting(string Key, string Value, string Source);

/// <summary>
/// Configuration the .NET way: defaults, then appsettings.json, then environment (<c>MINIMILVUS__Section__Key</c>), then the command line
/// (<c>--section.key value</c>), the later winning. A key that no setting has, or a value that does not fit, stops the start.
/// </summary>
internal sealed class Settings
{
    private const string EnvironmentPrefix = "MINIMILVUS__";
    private const string DefaultFile = "appsettings.json";
    private static readonly string[] Sections =
    [
        "Minio", "Etcd", "Tariff", "Scrub", "Coordinator", "Proxy", "StreamingNode", "QueryNode", "DataNode", "DataCoord", "Common",
        "Security", "Tls", "InternalTls", "Woodpecker", "LogStore", "Cache",
    ];

    private readonly IConfigurationRoot _root;
    private readonly string _argumentSource;
    private readonly List<EffectiveSetting> _effective = [];
    private readonly List<string> _given = [];

    private Settings(IConfigurationRoot root, string argumentSource)
    {
        (_root, _argumentSource) = (root, argumentSource);
        RefuseUnknownKeys();
        Options = (HostOptions)Bind(new HostOptions(), "") with { Given = [.. _given] };
    }

    /// <summary>Every key that a setting may have, <c>Section:Key</c>, in any case, and where its value goes.</summary>
    public static IReadOnlyDictionary<string, PropertyInfo> Keys { get; } = Scalars(typeof(HostOptions))
        .Select(p => (Key: NameOf(p), Property: p))
        .Concat(Sections.Select(s => typeof(HostOptions).GetProperty(s)!).SelectMany(s =>
            Scalars(s.PropertyType).Select(p => (Key: $"{NameOf(s)}:{NameOf(p)}", Property: p))))
        .ToDictionary(p => p.Key, p => p.Property, StringComparer.OrdinalIgnoreCase);

    public HostOptions Options { get; }

    /// <summary>Every setting, in the order of the options' declaration.</summary>
    public IReadOnlyList<EffectiveSetting> Effective => _effective;

    public static Settings Load(IReadOnlyDictionary<string, string?> commandLine, string? file)
    {
        var builder = new ConfigurationBuilder();
        builder.AddJsonFile(Path.GetFullPath(file ?? DefaultFile), optional: file is null);
        builder.AddEnvironmentVariables(EnvironmentPrefix);
        builder.AddInMemoryCollection(commandLine);
        return new Settings(Build(builder, file), "command line");
    }

    /// <summary>Binds these values only, without a file or the environment.</summary>
    /// <param name="source">Where they come from, for error messages.</param>
    public static Settings Of(IEnumerable<KeyValuePair<string, string?>> values, string source) =>
        new(new ConfigurationBuilder().AddInMemoryCollection(values).Build(), source);

    private static IConfigurationRoot Build(ConfigurationBuilder builder, string? file)
    {
        try
        {
            return builder.Build();
        }
        catch (Exception e) when (e is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            throw MiniMilvusException.Invalid(
                $"settings file '{file ?? DefaultFile}': expected a JSON object of settings, found: {e.GetBaseException().Message}");
        }
    }

    private static IEnumerable<PropertyInfo> Scalars(Type type) => type.GetProperties().Where(p =>
        p.SetMethod is not null && p.PropertyType != typeof(object)
        && (p.PropertyType == typeof(IReadOnlyList<string>) || TypeDescriptor.GetConverter(p.PropertyType).CanConvertFrom(typeof(string))));

    /// <summary>Milvus's name where it has one and ours differs.</summary>
    private static string NameOf(PropertyInfo property) =>
        property.GetCustomAttribute<ConfigurationKeyNameAttribute>()?.Name ?? property.Name;

    private object Bind(object options, string prefix)
    {
        foreach (var property in options.GetType().GetProperties())
        {
            var key = prefix + NameOf(property);
            if (prefix.Length == 0 && Sections.Contains(property.Name))
            {
                property.SetValue(options, Bind(property.GetValue(options)!, key + ":"));
            }
            else if (Scalars(options.GetType()).Contains(property))
            {
                var (text, source) = Look(key);
                if (text is not null)
                {
                    property.SetValue(options, Convert(key, text, property, source));
                    _given.Add($"options.{prefix.Replace(':', '.')}{property.Name}");
                }

                _effective.Add(new EffectiveSetting(key, Shown(key, property.GetValue(options)), source));
            }
        }

        RefuseContradictions(options, prefix);
        return options;
    }

    /// <summary>Values that are within their own bounds and beyond what another allows.</summary>
    private void RefuseContradictions(object options, string prefix)
    {
        foreach (var found in (options as IValidatableObject)?.Validate(new ValidationContext(options)) ?? [])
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
            : System.Convert.ToString(value, CultureInfo.InvariantCulture) ?? "";
        var isSecret = key.Contains("Secret", StringComparison.Ordinal) || key.Contains("Password", StringComparison.Ordinal);
        return isSecret && text.Length > 0 ? "***" : text;
    }

    private (string? Text, string Source) Look(string key)
    {
        foreach (var provider in _root.Providers.Reverse())
        {
            if (provider.TryGet(key, out var text))
            {
                return (text, provider switch
                {
                    Microsoft.Extensions.Configuration.Memory.MemoryConfigurationProvider => _argumentSource,
                    Microsoft.Extensions.Configuration.EnvironmentVariables.EnvironmentVariablesConfigurationProvider => "environment",
                    FileConfigurationProvider { Source.Path: { } path } => path,
                    _ => DefaultFile,
                });
            }
        }

        return (null, "default");
    }

    private static object Convert(string key, string text, PropertyInfo property, string source)
    {
        var type = property.PropertyType;
        if (type == typeof(IReadOnlyList<string>))
        {
            return text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        }

        var isSize = property.Name.Contains("Bytes", StringComparison.Ordinal);
        try
        {
            var value = type == typeof(TimeSpan) ? Quantities.Duration(text)
                : TypeDescriptor.GetConverter(type).ConvertFromInvariantString(isSize ? Quantities.InBytes(text) : text)!;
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
        range is not null ? string.Create(CultureInfo.InvariantCulture, $"{range.Minimum} to {range.Maximum}")
        : key.EndsWith("Port", StringComparison.Ordinal) ? "0 to 65535"
        : "zero or more";

    /// <summary>The value is not told: it may be that of a misspelt secret.</summary>
    private void RefuseUnknownKeys()
    {
        if (_root.AsEnumerable().FirstOrDefault(s => s.Value is not null && !Keys.ContainsKey(s.Key)).Key is { } key)
        {
            throw MiniMilvusException.Invalid(
                $"setting {key}: no such setting{Nearest.Hint(key, Keys.Keys)} (`minimilvus config` lists them all)");
        }
    }
}
