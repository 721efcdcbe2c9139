using System.Text.Json.Nodes;

namespace MiniMilvus.Host.Tests.RouteReference;

/// <summary>The place of a member in a request body. Changes return a copy of the body.</summary>
/// <param name="Owner">The path of its object as errors write it, such as <c>schema.fields[0]</c>. Empty for the body itself.</param>
internal sealed record MemberPath(string Owner, string Name)
{
    public const string FirstElement = "[0]";

    public override string ToString() => Owner.Length == 0 ? Name : $"{Owner}.{Name}";

    public bool IsIn(JsonObject body) => OwnerIn(body)?.ContainsKey(Name) == true;

    public JsonObject Set(JsonObject body, string json)
    {
        var copy = body.DeepClone().AsObject();
        OwnerIn(copy)![Name] = JsonNode.Parse(json);
        return copy;
    }

    public JsonObject Remove(JsonObject body)
    {
        var copy = body.DeepClone().AsObject();
        OwnerIn(copy)!.Remove(Name);
        return copy;
    }

    private JsonObject? OwnerIn(JsonObject body)
    {
        JsonNode? node = body;
        foreach (var step in Owner.Split('.', StringSplitOptions.RemoveEmptyEntries))
        {
            node = step.EndsWith(FirstElement, StringComparison.Ordinal) ? node?[step[..^FirstElement.Length]]?[0] : node?[step];
        }

        return node?.AsObject();
    }
}
