using System.Collections;
using System.Reflection;

namespace MiniMilvus.Host.Tests;

/// <summary>Counts the objects and collection entries that are reachable from a root, by type.</summary>
internal static class ObjectCensus
{
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>These lead to other servers in the process, or to state that the runtime bounds.</summary>
    private static readonly string[] s_foreign =
    [
        "System.Reflection", "System.RuntimeType", "System.Threading.Thread", "System.Threading.Timer", "System.Diagnostics", "System.Net",
        "System.Text.Json", "OpenTelemetry", "Microsoft.AspNetCore.Server",
    ];

    /// <summary>The frame of a suspended async method of the framework. It has no type that reflection could inspect.</summary>
    private static readonly Type s_continuation = Type.GetType("System.Runtime.CompilerServices.Continuation", throwOnError: true)!;

    /// <param name="skipped">Fields that are not followed, as <c>Type.field</c>.</param>
    public static Dictionary<Type, long> Take(object root, IReadOnlySet<string> skipped)
    {
        var (counts, fieldsOf) = (new Dictionary<Type, long>(), new Dictionary<Type, List<FieldInfo>>());
        var (seen, pending) = (new HashSet<object>(ReferenceEqualityComparer.Instance) { root }, new Stack<object>([root]));
        while (pending.TryPop(out var value))
        {
            var type = value.GetType();
            counts[type] = counts.GetValueOrDefault(type) + (type.IsValueType ? 0 : 1 + EntriesOf(value));
            var fields = fieldsOf.GetValueOrDefault(type) ?? (fieldsOf[type] = FieldsOf(type, skipped));
            var items = value is Array array && !type.GetElementType()!.IsPrimitive ? array.Cast<object?>() : [];
            var referenced = items.Concat(fields.Select(field => field.GetValue(value)));
            foreach (var next in referenced.Where(item => !s_continuation.IsInstanceOfType(item)))
            {
                if (next?.GetType() is { IsPrimitive: false, IsEnum: false } its && (its.IsValueType || seen.Add(next)))
                {
                    pending.Push(next);
                }
            }
        }

        return counts;
    }

    /// <summary>A collection of structs grows without any new object.</summary>
    private static int EntriesOf(object value) =>
        value is IEnumerable and not (Array or string) && value.GetType() is { Namespace: "System.Collections.Generic" } type
        && !type.IsNested && type.GetProperty("Count")?.GetValue(value) is int count ? count : 0;

    private static List<FieldInfo> FieldsOf(Type? type, IReadOnlySet<string> skipped) =>
        type is null || Array.Exists(s_foreign, prefix => type.FullName!.StartsWith(prefix, StringComparison.Ordinal)) ? [] :
        [
            .. type.GetFields(Declared).Where(f => f.FieldType is { IsPrimitive: false, IsPointer: false, IsFunctionPointer: false }
                && !skipped.Contains($"{type.Name}.{f.Name.Split('>')[0].TrimStart('<')}")),
            .. FieldsOf(type.BaseType, skipped),
        ];
}
