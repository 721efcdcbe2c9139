using MiniMilvus.Core.Errors;

namespace MiniMilvus.Analysis;

/// <summary>A tokenizer or a filter: its name, its options besides <c>type</c>, and its factory.</summary>
internal sealed record Component<T>(string Name, string[] Options, Func<AnalyzerOptions, AnalyzerContext, T> Create)
{
    /// <summary>If set, only these options are rejected, and other unknown ones have no effect.</summary>
    public string[]? RejectedOptions { get; init; }

    public OptionalPackage? Package { get; init; }
}

/// <summary>Creates a component from its name, or from an object with its name in <c>type</c>.</summary>
internal sealed class ComponentTable<T>(string kind, params Component<T>[] components)
{
    public IEnumerable<AnalyzerComponent> Describe() => components.Select(c => new AnalyzerComponent(kind, c.Name, [.. c.Options]));

    public T Create(AnalyzerOptions given, AnalyzerContext context)
    {
        var name = NameOf(given);
        var component = Array.Find(components, c => c.Name == name) ?? throw given.Unsupported(kind, name, components.Select(c => c.Name));
        var options = given.IsText ? given.WithoutMembers() : given;
        if (component.RejectedOptions is null)
        {
            options.RejectOtherThan(["type", .. component.Options]);
        }
        else if (Array.Find(component.RejectedOptions, option => options.Find(option) is not null) is { } rejected)
        {
            throw options.Unsupported("option", rejected, component.Options);
        }

        component.Package?.Require($"{kind} '{name}'");
        return component.Create(options, context);
    }

    private static string NameOf(AnalyzerOptions given) => (given.IsText ? given : given.Get("type")).AsText();
}
