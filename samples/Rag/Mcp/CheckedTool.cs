using System.Reflection;
using System.Text.Json;
using ModelContextProtocol;
using ModelContextProtocol.Protocol;
using ModelContextProtocol.Server;

namespace MiniMilvus.Rag.Mcp;

/// <summary>
/// Names a wrong argument, so that a model can correct its call. The SDK only reports that an error occurred, and it ignores an unknown
/// argument, which would turn a misspelled filter into no filter.
/// </summary>
internal sealed class CheckedTool(Delegate method, McpServerToolCreateOptions options)
    : DelegatingMcpServerTool(Create(method, options))
{
    private readonly ParameterInfo[] _parameters = method.Method.GetParameters();

    public override ValueTask<CallToolResult> InvokeAsync(
        RequestContext<CallToolRequestParams> request, CancellationToken cancellationToken = default)
    {
        var given = request.Params?.Arguments ?? new Dictionary<string, JsonElement>();
        // A tool without parameters accepts anything: some clients cannot send empty arguments.
        var problems = given.Keys.Where(name => _parameters.Length > 0 && _parameters.All(p => p.Name != name))
            .Select(name => $"There is no argument \"{name}\".")
            .Concat(_parameters.Select(p => given.TryGetValue(p.Name!, out var value) ? TypeProblem(p, value)
                : p.HasDefaultValue ? null : $"{p.Name} is required."))
            .OfType<string>().ToList();
        var usage = _parameters.Select(p => $"{p.Name}{(p.HasDefaultValue ? "?" : "")}: {TypeOf(p)}");
        return problems.Count == 0
            ? base.InvokeAsync(request, cancellationToken)
            : throw new McpException($"{string.Join(' ', problems)} Usage: {ProtocolTool.Name}({string.Join(", ", usage)})");
    }

    private static string? TypeProblem(ParameterInfo parameter, JsonElement value)
    {
        try
        {
            var parsed = value.Deserialize(parameter.ParameterType, JsonSerializerOptions.Web);
            return parsed is null && !parameter.HasDefaultValue ? $"{parameter.Name} is required." : null;
        }
        catch (JsonException)
        {
            return $"{parameter.Name} must have the type {TypeOf(parameter)}; found {value.GetRawText()}.";
        }
    }

    private static string TypeOf(ParameterInfo parameter) =>
        Type.GetTypeCode(Nullable.GetUnderlyingType(parameter.ParameterType) ?? parameter.ParameterType) switch
        {
            TypeCode.String => "string",
            TypeCode.Int32 => "integer",
            TypeCode.Boolean => "boolean",
            _ => "object",
        };
}
