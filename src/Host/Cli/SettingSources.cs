using Microsoft.Extensions.Configuration.EnvironmentVariables;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Configuration;

namespace MiniMilvus.Host.Cli;

/// <summary>
/// A server reads appsettings.json, then the environment (<c>MINIMILVUS__Section__Key</c>), then the command line
/// (<c>--section.key value</c>). A later source overrides an earlier one.
/// </summary>
internal static class SettingSources
{
    private const string EnvironmentPrefix = "MINIMILVUS__";
    private const string DefaultFile = "appsettings.json";

    extension(Settings)
    {
        public static Settings Load(IReadOnlyDictionary<string, string?> commandLine, string? file)
        {
            var builder = new ConfigurationBuilder();
            builder.AddJsonFile(Path.GetFullPath(file ?? DefaultFile), optional: file is null);
            builder.AddEnvironmentVariables(EnvironmentPrefix);
            builder.AddInMemoryCollection(commandLine);
            var root = Build(builder, file);
            return new Settings(root.AsEnumerable(), key => root.Providers.LastOrDefault(p => p.TryGet(key, out _)) switch
            {
                null => Settings.DefaultSource,
                EnvironmentVariablesConfigurationProvider => "environment",
                FileConfigurationProvider json => json.Source.Path ?? DefaultFile,
                _ => "command line",
            });
        }
    }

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
}
